package revocations

import (
	"cmp"
	"context"
	"time"

	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/revocations/entry"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// refreshInterval is how often an ordinary node reads a quiet log. It may have missed a recovery.
	refreshInterval = 5 * time.Minute
	// repairDelay lets another node append the entries that many nodes have and the log lacks.
	repairDelay = 4 * time.Second
	// maxRetryDelay limits the pause after a failed read, and maxRepairDelay that after a failed repair.
	maxRetryDelay, maxRepairDelay = 2 * time.Second, time.Minute
	// siblingInterval is how often a site node without an uplink asks the site's other nodes.
	siblingInterval = 5 * time.Second
	// expiryInterval is how often expired sign-outs are dropped.
	expiryInterval = 24 * time.Hour
)

func roomOf(app string) room.ID { return room.ID{App: app, Room: room.RevocationsRoom} }

// follow keeps a table current, and appends what the log lacks, until the table is closed or ctx ends.
func (m *Mirror) follow(ctx context.Context, t *table) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		select {
		case <-t.closed:
			cancel()
		case <-ctx.Done():
		}
	}()
	if t.isComplete() { // a restart must not take the node for a new one
		_ = t.markComplete() // a failure of the disk stops the node
	}
	repair := repairSchedule{}
	for failures, expired := 0, time.Now(); ctx.Err() == nil; {
		changed, before := m.cfg.Cluster.Changed(), t.at()
		if err := m.catchUp(ctx, t); err != nil {
			m.cfg.Log.Debug("cannot update an app's revocations; using this node's copy and retrying", "app", t.app, "err", err)
			m.askOtherNodes(ctx, t, failures)
			backoff.Sleep(ctx, m.retryDelay(failures))
			failures++
			continue
		}
		if failures = 0; time.Since(expired) > expiryInterval {
			expired, _ = time.Now(), t.dropExpired(m.cfg.Cluster.Now())
		}
		if t.at() == before { // a subscription can have an event that this node cannot use yet
			backoff.Sleep(ctx, cluster.RetryDelay)
		}
		m.await(ctx, t, changed, m.repairIfDue(ctx, t, &repair))
	}
}

func (m *Mirror) retryDelay(failures int) time.Duration {
	if m.cfg.Cluster.AtSite() {
		return backoff.Exponential(cluster.RetryDelay, siblingInterval, failures)
	}
	return backoff.Exponential(cluster.RetryDelay, maxRetryDelay, failures)
}

// await returns when the log may have changed, or after limit if that is not 0. A site learns of a
// change with its directory, and so has no traffic of its own.
func (m *Mirror) await(ctx context.Context, t *table, changed <-chan struct{}, limit time.Duration) {
	ctx, cancel := context.WithCancel(ctx)
	arrived := make(chan struct{})
	defer func() { cancel(); <-arrived }()
	if !m.cfg.Cluster.AtSite() {
		changed, limit = nil, cmp.Or(limit, backoff.Jitter(refreshInterval))
	}
	go func() {
		defer close(arrived)
		m.awaitEvent(ctx, t)
	}()
	var timeout <-chan time.Time
	if limit > 0 {
		timeout = time.After(limit)
	}
	select {
	case <-arrived:
	case <-changed:
	case <-t.wake:
	case <-timeout:
	}
}

// awaitEvent returns when ctx ends or, on an ordinary node, the log has an event after the table's position.
func (m *Mirror) awaitEvent(ctx context.Context, t *table) {
	if m.cfg.Cluster.AtSite() {
		<-ctx.Done()
		return
	}
	subscription, err := m.cfg.Hub.Follow(roomOf(t.app), t.at().Seq)
	if err == nil {
		defer subscription.Close()
		_, err = subscription.Next(ctx)
	}
	if err != nil {
		backoff.Sleep(ctx, time.Second)
	}
}

// Sync returns once this node has all entries that were stored before the call.
func (m *Mirror) Sync(ctx context.Context, app string) error {
	t, err := m.open(app)
	if err != nil {
		return err
	}
	if !m.cfg.Cluster.AtSite() {
		return m.catchUp(ctx, t)
	}
	return m.fetchFromUplink(ctx, t, true)
}

func (m *Mirror) catchUp(ctx context.Context, t *table) error {
	if m.cfg.Cluster.AtSite() {
		return m.fetchFromUplink(ctx, t, false)
	}
	if app, _ := m.cfg.Cluster.State().App(t.app); !app.RevocationLog {
		return nil
	}
	for more := true; more; {
		var err error
		if more, err = m.readPage(ctx, t); err != nil {
			return err
		}
	}
	return t.markComplete()
}

// readPage merges the next messages of the log.
func (m *Mirror) readPage(ctx context.Context, t *table) (more bool, _ error) {
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	at := t.at()
	page, err := m.cfg.Router.Read(ctx, roomOf(t.app), &wire.History{AfterSeq: at.Seq, Linearizable: true}, wire.PageBytes)
	if err != nil {
		return false, err
	}
	if epoch := max(page.Epoch, 1); epoch != at.Epoch {
		return true, m.restart(t, epoch)
	}
	var entries []entry.Entry
	for _, e := range page.Events {
		batch, err := entry.Decode(e.Content)
		if wire.Code(err) == wire.CodeNewerFormat {
			return false, err
		}
		if len(entries)+len(batch) > maxPageEntries && len(entries) > 0 { // the entries of one position must fit into a page
			return true, m.merge(t, entries, &at)
		}
		entries, at.Seq = append(entries, batch...), e.Seq
	}
	return page.HasMore, m.merge(t, entries, &at)
}

func (m *Mirror) restart(t *table, epoch uint64) error {
	defer m.cfg.Directory.WakeSites()
	return t.restart(epoch)
}

// merge is table.merge, and notifies the observers.
func (m *Mirror) merge(t *table, entries []entry.Entry, upto *position) error {
	before := t.at()
	added, err := t.merge(entries, upto)
	if len(added) > 0 {
		for _, fn := range m.observers {
			fn(t.app, added)
		}
	}
	if t.at() != before {
		m.cfg.Directory.WakeSites()
	}
	return err
}

// repairSchedule says when to append the entries that the log lacks. due is zero while there are none.
type repairSchedule struct {
	due      time.Time
	failures int
}

// repairIfDue appends the entries that the log has lacked for a while. It returns the time until the
// next attempt, or 0 if none is needed.
func (m *Mirror) repairIfDue(ctx context.Context, t *table, s *repairSchedule) time.Duration {
	if !s.due.IsZero() && time.Now().Before(s.due) && t.countUnlogged() > 0 {
		return time.Until(s.due)
	}
	entries := m.appendable(t.unloggedEntries())
	if len(entries) == 0 {
		*s = repairSchedule{}
		return 0
	}
	if !s.due.IsZero() {
		if err := m.send(ctx, t, entries); err != nil {
			m.cfg.Log.Debug("cannot add entries to an app's revocation log yet", "app", t.app, "err", err)
		}
		s.failures++ // until a read shows them
	}
	s.due = time.Now().Add(backoff.Jitter(backoff.Exponential(repairDelay, maxRepairDelay, s.failures)))
	return time.Until(s.due)
}

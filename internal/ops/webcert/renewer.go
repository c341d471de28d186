package webcert

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/backoff"
)

const (
	orderTimeout = 4 * time.Minute
	// The pause after a failed order grows fourfold between these, for the whole cluster. Let's Encrypt
	// limits failed validations to five an hour.
	minOrderDelay, maxOrderDelay = 5 * time.Second, time.Hour
	// The pause after a failed write doubles between these.
	minWriteDelay, maxWriteDelay = time.Second, time.Minute
	// firstAdviceDelay and adviceInterval say when a node asks the authority whether to renew early.
	firstAdviceDelay, adviceInterval = 10 * time.Minute, 6 * time.Hour
)

// An authority issues the certificates of one name; see acmeClient.
type authority interface {
	issue(context.Context) (issued, error)
	advice(context.Context, *tls.Certificate) time.Time
}

// A renewer keeps the certificate of one name valid, together with its peers on other nodes.
type renewer struct {
	*storage
	folder    string
	authority authority
	// earlier is what this node obtained on its own.
	earlier document
	secret  func() directory.SecretState
	changed func() <-chan struct{}
	log     *slog.Logger
	// notBefore, if not nil, holds back all orders; see fallbackTime.
	notBefore func() time.Time
	// rehearsal, if not nil, is directory.State.Rehearsal. The names may then be those of production,
	// whose limits at the authority each failed order would use up.
	rehearsal func() bool

	ordered bool // since the node started
	// lastFailure is order.Failures after this renewer's last order, so 0 unless that failed.
	lastFailure int
	// advisedAt is the authority's advice for the certificate advised.
	advised   *tls.Certificate
	advisedAt time.Time
}

func (r *renewer) run(ctx context.Context) {
	if r.earlier.certificate(r.folder) != nil {
		persist(ctx, r.repo, r.log, r.importEarlier)
	}
	ask := time.NewTimer(firstAdviceDelay)
	defer ask.Stop()
	for ctx.Err() == nil {
		changed, d := r.changed(), r.repo.get()
		wait := time.Until(r.due(d))
		if wait <= 0 && !r.locked(d, r.folder) && persist(ctx, r.repo, r.log, r.claim) {
			r.order(ctx)
			continue
		}
		select {
		case <-time.After(min(max(wait, lockPollInterval), maxOrderDelay)):
		case <-ask.C:
			if c := d.certificate(r.folder); c != nil && !r.rehearses() {
				r.advised, r.advisedAt = c, r.authority.advice(ctx, c)
			}
			ask.Reset(adviceInterval)
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// importEarlier shares this node's own certificate and accounts, unless the cluster has as new a certificate.
func (r *renewer) importEarlier(d *document) error {
	if !newer(r.earlier.certificate(r.folder), d.certificate(r.folder)) {
		return errUnchanged
	}
	d.followSecret(r.secret())
	d.remove(r.folder)
	d.addMissing(r.earlier, r.folder)
	d.addMissing(r.earlier, accountsFolder)
	d.Orders[r.folder] = order{}
	d.dropReplacedFiles()
	return nil
}

func (r *renewer) rehearses() bool { return r.rehearsal != nil && r.rehearsal() }

// due returns when this node should order.
func (r *renewer) due(d document) time.Time {
	c, o := d.certificate(r.folder), d.Orders[r.folder]
	restarted := o.Failures > 0 && !r.ordered && o.FailedAt == r.self.Node // perhaps after a repair
	switch {
	case r.rehearses():
		return time.Now().Add(time.Minute) // to check again
	case d.predates(r.secret()):
		return time.Time{}
	case restarted:
		o.Next, o.LimitedUntil = time.Time{}, time.Time{}
	case time.Until(o.Next) > 2*maxOrderDelay: // it comes from a wrong clock
		o.Next = time.Time{}
	case o.Failures > 0 && r.lastFailure > 0:
		// The fault may be this node's, so others go first. If all have failed, they take turns.
		failedSince := max(o.Failures-r.lastFailure, 0)
		o.Next = o.Next.Add(orderDelay(o.Failures) / 4 / time.Duration(failedSince+1))
	}
	if r.notBefore != nil {
		o.Next = later(o.Next, r.notBefore())
	}
	if c == nil || o.Replace {
		return o.earliest()
	}
	return later(o.earliest(), r.renewalTime(c))
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

func (r *renewer) renewalTime(c *tls.Certificate) time.Time {
	at := c.Leaf.NotAfter.Add(-lifetime(c) / 3)
	if !r.advisedAt.IsZero() && r.advisedAt.Before(at) && r.advised.Leaf.Equal(c.Leaf) {
		return r.advisedAt
	}
	return at
}

func orderDelay(failures int) time.Duration {
	return backoff.Exponential(minOrderDelay, maxOrderDelay, 2*(failures-1))
}

// claim takes the name's lock if an order is still due.
func (r *renewer) claim(d *document) error {
	if time.Now().Before(r.due(*d)) {
		return errUnchanged
	}
	if _, known := d.Orders[r.folder]; !known && len(d.Orders) >= maxOrders {
		return fmt.Errorf("the cluster already uses ACME for %d names, which is the limit", maxOrders)
	}
	if d.Secret == "" { // the first order may precede the import of another name
		d.addMissing(r.earlier, accountsFolder)
	}
	d.followSecret(r.secret())
	return r.acquire(d, r.folder)
}

// order makes one order. It stores the outcome and releases the lock in one write, so that no node sees
// a key without its certificate.
func (r *renewer) order(ctx context.Context) {
	r.ordered = true
	attempt, cancel := context.WithTimeout(ctx, orderTimeout)
	defer cancel()
	result, err := r.authority.issue(attempt)
	c := parsePair(result.chain, result.key)
	if c != nil {
		r.log.Info("obtained a web certificate", "expires", c.Leaf.NotAfter)
	} else if ctx.Err() == nil {
		r.log.Warn("could not obtain a web certificate; retrying", "err", err)
	}
	failures := r.repo.get().Orders[r.folder].Failures + 1
	if r.lastFailure = 0; c == nil {
		r.lastFailure = failures
	}
	persist(ctx, r.repo, r.log, func(d *document) error {
		r.release(d, r.folder)
		if c == nil {
			d.Orders[r.folder] = order{
				Next: time.Now().Add(orderDelay(failures)), LimitedUntil: rateLimitEnd(err),
				Failures: failures, FailedAt: r.self.Node, Replace: d.Orders[r.folder].Replace,
			}
			return nil
		}
		for extension, content := range map[string]string{".crt": result.chain, ".key": result.key, ".json": result.metadata} {
			d.Files[fileIn(r.folder, extension)] = content
		}
		// With a wrong clock, this node must neither order without pause nor delete valid certificates.
		d.Orders[r.folder] = order{Next: time.Now().Add(min(lifetime(c)/4, maxOrderDelay))}
		d.prune(c.Leaf.NotBefore)
		d.dropReplacedFiles()
		return nil
	})
}

// persist repeats an update until it succeeds, has nothing to change, or ctx ends. It reports success.
func persist(ctx context.Context, repo repository, log *slog.Logger, change func(*document) error) bool {
	const warnAtAttempt = 3 // a node that has just started has no links yet
	for attempt := 0; ctx.Err() == nil; attempt++ {
		err := repo.update(ctx, change)
		if err == nil || errors.Is(err, errUnchanged) {
			return err == nil
		}
		if attempt == warnAtAttempt {
			log.Warn("cannot update the stored web certificates; retrying", "err", err)
		}
		backoff.Sleep(ctx, backoff.Jitter(backoff.Exponential(minWriteDelay, maxWriteDelay, attempt)))
	}
	return false
}

package starling

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/hook"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// teller tells the inboxes of users what is new in their rooms. The node that leads the group
// of a room does it. What is left to be told is known by the store, so that who leads the group
// next goes on; how far that is told is written there seldom, since it may be told twice.
type teller struct {
	node *Node
	ctx  context.Context // set by run before the first room tells

	mu      sync.Mutex
	groups  map[uint32]*lookedAt // that this node leads
	tales   map[taleOf]*tale
	telling int // how many of them are being told
	running sync.WaitGroup
}

// lookedAt is how far the store of a group was looked through for rooms with something to tell.
type lookedAt struct {
	term uint64
	last room.ID
	at   time.Time
}

const (
	// toldEvery is how often a room tells what is new: the first message after a pause at once,
	// those behind it together.
	toldEvery = time.Second
	// inboxesPerSecond is how many a busy room tells on average: one with more people has longer
	// pauses, or its inboxes would cost more than its messages.
	inboxesPerSecond = 30
	// notedEvery is how often it is written how far a room has told all.
	notedEvery = 10 * time.Second
	// tellingRooms bounds the rooms that a node tells of at one moment, and talesKept those that
	// it knows to have had something to tell of late. Others wait.
	tellingRooms, talesKept = 1024, 32 << 10
	// toldWithin bounds the wait for groups, and broughtWithin that for inboxes: who cannot be
	// reached by then is told alone later, so that nobody else waits.
	toldWithin, broughtWithin = 10 * time.Second, 3 * time.Second
	// lateAgain is the longest pause until those are tried again.
	lateAgain = time.Minute
	// talesEvery is how often a node looks after its rooms, and leftEvery how often for those that
	// others have left untold, or that found no place.
	talesEvery, leftEvery = 250 * time.Millisecond, 10 * time.Second
)

func newTeller(n *Node) *teller { return &teller{node: n, tales: map[taleOf]*tale{}} }

// run tells until ctx ends.
func (t *teller) run(ctx context.Context) {
	t.ctx = ctx
	for ctx.Err() == nil {
		t.lead(t.node.led.unmixed())
		t.look()
		wait(ctx, talesEvery)
	}
	t.lead(nil)
	t.running.Wait()
}

// lead takes over the groups that this node leads by now, forgets the others, and has those rooms
// tell whose time it is.
func (t *teller) lead(led map[uint32]uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	was := t.groups
	t.groups = map[uint32]*lookedAt{}
	for group, term := range led {
		if t.groups[group] = was[group]; was[group] == nil || was[group].term != term {
			t.groups[group] = &lookedAt{term: term}
		}
	}
	for at, is := range t.tales {
		if g := t.groups[at.group]; g == nil || g != was[at.group] {
			delete(t.tales, at)
		} else if is.due(time.Now()) {
			t.start(is)
		}
	}
}

// look looks in the store for rooms with something to tell. Half of the places are left to those of
// which something new is heard.
func (t *teller) look() {
	for group, g := range t.groups { // which only lead changes
		t.mu.Lock()
		free := talesKept/2 - len(t.tales)
		t.mu.Unlock()
		if free <= 0 || time.Since(g.at) < leftEvery {
			continue
		}
		var rooms []room.Owed
		_ = t.node.host.Read(group, func(r consensusReader) { rooms = room.OwedAfter(r, room.Inboxes, g.last, free) })
		t.mu.Lock()
		for _, o := range rooms {
			if at := (taleOf{group, o.ID}); t.tales[at] == nil {
				t.begin(at)
			}
		}
		t.mu.Unlock()
		g.at, g.last = time.Now(), room.ID{}
		if len(rooms) == free {
			g.last = rooms[free-1].ID
		}
	}
}

// heard notes that a room has something new to tell.
func (t *teller) heard(group uint32, id room.ID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.groups[group] != nil {
		t.begin(taleOf{group, id})
	}
}

// told reports whether all inboxes have heard of an event of a room in a group that this node leads.
func (t *teller) told(group uint32, id room.ID, seq uint64) bool {
	var o room.Owed
	owes := true
	_ = t.node.host.Read(group, func(r consensusReader) { o, owes = room.OwedOf(r, room.Inboxes, id) })
	t.mu.Lock()
	defer t.mu.Unlock()
	is := t.tales[taleOf{group, id}]
	return !owes || o.After >= seq || is != nil && is.all >= seq
}

// begin has a room tell what is new, now or when it is its time. It is called with mu held, as
// start is.
func (t *teller) begin(at taleOf) {
	is := t.tales[at]
	if is == nil {
		if len(t.tales) >= talesKept {
			return
		}
		is = &tale{taleOf: at, notedAt: time.Now()}
		t.tales[at] = is
	}
	is.more = true
	if is.due(time.Now()) {
		t.start(is)
	}
}

func (t *teller) start(is *tale) {
	if t.telling < tellingRooms && t.ctx.Err() == nil {
		t.telling++
		is.busy = true
		t.running.Go(func() { t.tell(is) })
	}
}

// tell tells what is new in a room, and forgets the room if that is all.
func (t *teller) tell(is *tale) {
	over := false
	for again := true; again && t.ctx.Err() == nil; {
		t.mu.Lock()
		is.more = false
		t.mu.Unlock()
		again, over = t.step(is)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.telling--
	is.busy, is.told, is.all = false, time.Now(), is.toldAll()
	is.more = is.more || is.rest
	crowded := len(is.late) > 0 && len(t.tales) > talesKept/2 // then look finds it another time
	if (over || crowded) && !is.more && t.tales[is.taleOf] == is {
		delete(t.tales, is.taleOf)
	}
}

// step tells some of what is new in a room. again says that nobody was to hear of that, and there
// is more; over that all is told, and written so.
func (t *teller) step(is *tale) (again, over bool) {
	news, some := t.news(is)
	if !some {
		return false, true
	}
	is.brought(news, t.bring(slices.Concat(news.all, news.late)))
	if is.rest && len(news.all)+len(news.late) == 0 {
		return true, false
	}
	if time.Since(is.notedAt) < notedEvery {
		return false, false
	}
	is.notedAt = time.Now()
	upto := is.toldAll()
	if upto == is.noted {
		return false, false
	}
	ctx, cancel := context.WithTimeout(t.ctx, toldWithin)
	defer cancel()
	ack, err := t.node.proposeWait(ctx, is.group, room.Owed{ID: is.id, To: room.Inboxes, After: upto}.Command())
	if err != nil {
		t.node.log.Debug("a room could not note what was told", "app", is.id.App, "room", is.id.Room, "err", err)
		return false, false
	}
	is.noted = upto
	return false, ack.Seq == upto
}

// news returns what inboxes are to hear of a room now; some is false if nothing is left to be told.
func (t *teller) news(is *tale) (news news, some bool) {
	_ = t.node.host.Read(is.group, func(r consensusReader) {
		s, here := room.Load(r, is.id)
		o, owes := room.OwedOf(r, room.Inboxes, is.id)
		if some = here && owes; !some {
			return
		}
		if !is.known {
			is.known, is.upto, is.reach, is.noted = true, o.After, o.After, o.After
		}
		decode, old := t.node.sealing.of(is.id).decode, t.node.env.Now().Add(-hook.OfflineFor).UnixMilli()
		news.head = s.Head
		if is.upto < s.Head {
			news.all, news.upto, news.page = room.Tell(r, decode, is.id, room.Telling{After: is.upto, From: is.page, Old: old})
			news.all = slices.DeleteFunc(news.all, func(c room.Command) bool { _, late := is.late[c.User]; return late })
		}
		if len(is.late) > 0 && !time.Now().Before(is.again) {
			news.late = is.tellLate(r, decode, old)
		}
	})
	t.dress(is.taleOf, news.all)
	t.dress(is.taleOf, news.late)
	return news, some
}

// dress has news say what is not the room's to know: whether webhooks are to hear of them, and
// whether a text may be where the inbox is.
func (t *teller) dress(of taleOf, news []room.Command) {
	app, _ := t.node.dir.state().App(of.id.App)
	alerts := slices.ContainsFunc(app.Hooks, func(h directory.Hook) bool { return h.Kind == directory.Webhook && hook.Wants(h, room.News) })
	group, _ := t.node.dir.state().Group(of.group)
	for i, c := range news {
		news[i].Owed = alerts && !c.Detail.Silent
		if len(group.Allow)+len(group.Forbid) > 0 {
			is := c.Detail.Conversation
			is.Last.Text, is.Title, is.Picture = "", "", ""
		}
	}
}

// bring brings news to inboxes, and returns whose it did not reach.
func (t *teller) bring(news []room.Command) (missed map[string]bool) {
	ctx, cancel := context.WithTimeout(t.ctx, broughtWithin)
	defer cancel()
	missed = map[string]bool{}
	reached := make(chan string, len(news))
	moment := t.node.flights.clock.Load()
	for _, c := range news {
		missed[c.User] = true
		t.node.places.send(c, moment, func(_ *wire.Ack, err error) {
			if err == nil || !wire.AsError(err).Retryable {
				reached <- c.User
			} else {
				reached <- ""
			}
		})
	}
	for range news {
		select {
		case user := <-reached:
			delete(missed, user)
		case <-ctx.Done():
			return missed
		}
	}
	return missed
}

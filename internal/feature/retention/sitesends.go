package retention

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/origin"
	"github.com/starling-im/starling/internal/feature/retention/cutlog"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
)

// An offline site goes on serving a user who has been erased, and may serve the ID's next user too.
// Only their tokens tell them apart. So a site's node lists recent sends with the issue time of
// their token, and stores that list while it cannot read the erasure log. See erasesends.go.
// An ordinary node lists sends only once it is cut off. The list covers what an erasure's reach (reach.go)
// cannot: pending sends to other groups, and the erased user's sends after the next user has come.

const (
	// maxSiteSends limits the sends of one app that a node lists, and the users whose tokens it knows.
	maxSiteSends = 100_000
	// siteSendLife is how long an online node lists a send. It outlasts the detection of a cut.
	siteSendLife = 2 * time.Minute
	// tokenMargin is how long a session may outlive its token's expiry, given wrong clocks.
	tokenMargin     = time.Hour
	siteSendVersion = 1
)

// sendID identifies a send. Like siteSend, it is stored as JSON.
type sendID struct{ App, Room, User, ClientMsgID string }

func idOfSend(c *room.Command) sendID { return sendID{c.ID.App, c.ID.Room, c.User, c.ClientMsgID} }

func (id sendID) room() room.ID { return room.ID{App: id.App, Room: id.Room} }

func (id sendID) key() []byte {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", id))
	return append([]byte{siteSendPrefix}, sum[:16]...)
}

type siteSend struct {
	ID sendID
	// At is when the node took the send. It belongs to an erasure at or after Issued. Both are Unix ms.
	At, Issued int64

	stored bool
}

type newestToken struct {
	issued  int64
	expires time.Time
}

// appSends are the listed sends of one app.
type appSends struct {
	sends    map[sendID]*siteSend
	unstored []*siteSend // those that are only in memory
	full     bool        // a send was not listed
	offline  time.Time   // when the log was last unreachable
	due      time.Time   // when to compare the sends with the log; zero if there is no need
	checking bool
}

type siteSends struct {
	enabled atomic.Bool
	disk    sync.Mutex // orders the writes; taken before mu
	mu      sync.Mutex
	tokens  map[appUser]newestToken
	apps    map[string]*appSends
	warned  time.Time // about too many tokens
}

// NoteToken is edge.Config.OnToken. A user's sends count as those of their newest token, so that
// in doubt they are kept.
func (s *Service) NoteToken(app, user string, issued, expires time.Time) {
	s.noteIssue(app, user, issued)
	if !s.cfg.Cluster.AtSite() {
		return
	}
	at := issued.Add(cutlog.IssueMargin).UnixMilli()
	if issued.IsZero() {
		at = math.MaxInt64
	}
	s.site.mu.Lock()
	defer s.site.mu.Unlock()
	token, known := s.site.tokens[appUser{app, user}]
	if token.issued = max(token.issued, at); expires.After(token.expires) {
		token.expires = expires
	}
	if known || len(s.site.tokens) < maxSiteSends {
		s.site.tokens[appUser{app, user}] = token
	} else if time.Since(s.site.warned) > tokenMargin {
		s.site.warned = time.Now()
		s.cfg.Log.Warn("too many users at this node; an erasure made during an outage can miss their pending sends",
			"limit", maxSiteSends)
	}
}

// listedKinds are the commands that create content or a membership. Edits follow their message.
var listedKinds = []room.Kind{room.Message, room.Action, room.React, room.Set, room.Later, room.Join, room.Create}

// NoteSend lists a command that a user has sent with their own token.
func (s *Service) NoteSend(c *room.Command) {
	if !s.site.enabled.Load() {
		return
	}
	if p, _ := origin.Peer(c.Caller).(*relay.Peer); p == nil || p.User != c.User || !slices.Contains(listedKinds, c.Kind) {
		return
	}
	if issued, known := s.newestIssue(c.ID.App, c.User); known {
		s.NoteAuthorized(c, issued)
	}
}

// newestIssue returns the time from which an erasure covers the sends of a user's sessions.
func (s *Service) newestIssue(app, user string) (at int64, known bool) {
	if !s.cfg.Cluster.AtSite() {
		return s.issuedInCut(app, user)
	}
	s.site.mu.Lock()
	defer s.site.mu.Unlock()
	token, known := s.site.tokens[appUser{app, user}]
	return token.issued, known && token.issued != math.MaxInt64
}

// NoteAuthorized lists a command of whoever had its user's ID at a time, in Unix milliseconds.
func (s *Service) NoteAuthorized(c *room.Command, at int64) {
	if !s.site.enabled.Load() {
		return
	}
	send := &siteSend{ID: idOfSend(c), At: s.cfg.Cluster.Now().UnixMilli(), Issued: at}
	s.site.mu.Lock()
	defer s.site.mu.Unlock()
	a := s.site.of(c.ID.App)
	if a.recentlyOffline() { // the erasure may not have reached the sender yet
		a.schedule(siteCheckDelay)
	}
	switch {
	case a.sends[send.ID] != nil:
	case len(a.sends) < maxSiteSends:
		a.sends[send.ID], a.unstored = send, append(a.unstored, send)
	case !a.full && a.recentlyOffline():
		a.full = true
		s.cfg.Log.Warn("too many sends while offline; an erasure made meanwhile can miss pending ones",
			"app", c.ID.App, "limit", maxSiteSends)
	}
}

// of returns an app's sends. The caller holds mu.
func (l *siteSends) of(app string) *appSends {
	if l.apps[app] == nil {
		l.apps[app] = &appSends{sends: map[sendID]*siteSend{}}
	}
	return l.apps[app]
}

func (a *appSends) recentlyOffline() bool { return time.Since(a.offline) < siteSendLife }

func (a *appSends) schedule(delay time.Duration) {
	if a.due.IsZero() {
		a.due = time.Now().Add(delay)
	}
}

// issued returns the time from which an erasure covers a listed send.
func (l *siteSends) issued(c *room.Command) (at time.Time, listed bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if a := l.apps[c.ID.App]; a != nil && a.sends[idOfSend(c)] != nil {
		return time.UnixMilli(a.sends[idOfSend(c)].Issued), true
	}
	return at, false
}

// Open loads the stored cuts and sends.
func (s *Service) Open() error {
	if err := s.loadCuts(); err != nil {
		return err
	}
	s.site.mu.Lock()
	defer s.site.mu.Unlock()
	return s.cfg.Replicas.Host().Notes([]byte{siteSendPrefix}, func(n consensus.Note) error {
		send := &siteSend{stored: true}
		if n.Value[0] != siteSendVersion {
			return fmt.Errorf("the record of an offline send has format %d, which needs a newer release", n.Value[0])
		}
		if err := json.Unmarshal(n.Value[1:], send); err != nil {
			return fmt.Errorf("invalid record of an offline send: %w", err)
		}
		a := s.site.of(send.ID.App)
		a.sends[send.ID], a.offline = send, time.Now()
		a.schedule(siteCheckDelay)
		return nil
	})
}

// changeSends runs change under the lock, and writes the records that it returns.
func (s *Service) changeSends(change func() []consensus.Note) error {
	s.site.disk.Lock()
	defer s.site.disk.Unlock()
	s.site.mu.Lock()
	notes := change()
	s.site.mu.Unlock()
	if len(notes) == 0 {
		return nil
	}
	return s.cfg.Replicas.Host().Keep(notes...)
}

// store returns the records of the sends that are not on the disk yet.
func (a *appSends) store() (notes []consensus.Note) {
	for _, send := range a.unstored {
		value, _ := json.Marshal(send) // strings and numbers
		notes, send.stored = append(notes, consensus.Note{Key: send.ID.key(), Value: append([]byte{siteSendVersion}, value...)}), true
	}
	a.unstored = nil
	return notes
}

// drop removes sends, and returns the deletions of their records.
func (a *appSends) drop(sends []*siteSend) (notes []consensus.Note) {
	for _, send := range sends {
		if delete(a.sends, send.ID); send.stored {
			notes = append(notes, consensus.Note{Key: send.ID.key()})
		}
		a.full = false
	}
	a.unstored = slices.DeleteFunc(a.unstored, func(send *siteSend) bool { return a.sends[send.ID] != send })
	return notes
}

// purgeSiteSends forgets the sends and tokens of a deleted app.
func (s *Service) purgeSiteSends(app cluster.EndedApp) error {
	return s.changeSends(func() []consensus.Note {
		a := s.site.of(app.Name)
		delete(s.site.apps, app.Name)
		maps.DeleteFunc(s.site.tokens, func(u appUser, _ newestToken) bool { return u.app == app.Name })
		return a.drop(slices.Collect(maps.Values(a.sends)))
	})
}

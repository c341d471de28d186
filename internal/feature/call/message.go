package call

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	messageType = "starling.call"
	// ringing is room.CallStarted as clients see it.
	ringing = "ringing"
)

// The sides of a call index its arrays.
const outsider, caller, callee = -1, 0, 1

var sideNames = [...]string{caller: "caller", callee: "callee"}

// message is the stored state of a call. Seq is 0 if the room has no open call.
type message struct {
	admin.CallInfo
	id    room.ID
	group uint32
	since time.Time // when the state began
	// devices are hashes, since an ID admits to the call and all devices read its events. They
	// come from the client_msg_id of the start and of the answer, which no filter changes.
	devices    [2]string
	blocked    bool
	hiddenFrom []string // users whose ID belonged to an erased user at the time
}

func isOpen(state string) bool { return state == ringing || state == room.CallActive }

func hashOf(text string) string {
	sum := sha256.Sum256([]byte(text))
	return base64.RawURLEncoding.EncodeToString(sum[:16])
}

func (m message) sideOf(user, device string) int {
	side := callee
	if user == m.Caller {
		side = caller
	}
	if device == "" || hashOf(device) != m.devices[side] {
		return outsider
	}
	return side
}

// load reads a call from a group that this node leads. A deleted call has ended.
func (s *Service) load(group uint32, id callID) (message, error) {
	m := message{id: id.ID, group: group}
	if s.cfg.Replicas.Host().Leader(group) != s.cfg.Cluster.Node {
		return m, s.cfg.Replicas.NotLeader(group)
	}
	var events []room.Event
	var moved error
	err := s.cfg.Replicas.Read(group, func(r consensus.Reader) {
		state, here := room.Load(r, id.ID)
		if !here {
			moved = s.cfg.Router.Elsewhere(r, id.ID)
		} else if !state.Deleted {
			events = room.CallEvents(r, replica.DecodeEvent, id.ID, id.seq)
		}
		for _, user := range room.Parties(id.Room) {
			m.blocked = m.blocked || state.Silences(r, id.ID, user, s.cfg.Cluster.Now().UnixMilli())
			if len(events) > 0 && events[0].Seq < state.Floor(r, id.ID, user) {
				m.hiddenFrom = append(m.hiddenFrom, user)
			}
		}
	})
	switch err = cmp.Or(err, moved); {
	case err != nil || len(events) == 0 && id.seq == 0:
		return m, err
	case len(events) == 0 || events[0].Removed != "":
		m.Seq, m.State = id.seq, room.CallEnded
		return m, nil
	case events[0].Detail.CallState(events[0].Kind) != room.CallStarted:
		return m, errNoCall
	}
	last := events[len(events)-1]
	_ = json.Unmarshal([]byte(s.cfg.Keys.Decrypter(id.ID).Text(last.Detail.Metadata)), &m.CallInfo) // a call must end even without it
	m.Seq, m.Caller, m.State, m.since = events[0].Seq, events[0].User, ringing, time.UnixMilli(last.TS)
	if len(events) > 1 {
		m.State = last.Detail.Key
	}
	for side, e := range events[:min(len(events), len(m.devices))] {
		_, m.devices[side], _ = strings.Cut(e.ClientMsgID, "/")
	}
	return m, nil
}

var errNoCall = wire.Errorf(wire.CodeNotFound, "the message is not a call")

// text is what clients without calls show.
func text(c admin.CallInfo) string {
	kind := "Voice call"
	if c.Video {
		kind = "Video call"
	}
	switch c.State {
	case room.CallMissed:
		return "Missed " + strings.ToLower(kind)
	case room.CallDeclined:
		return "Declined " + strings.ToLower(kind)
	case room.CallEnded:
		return fmt.Sprintf("%s, %d:%02d", kind, c.DurationS/60, c.DurationS%60)
	}
	return kind
}

func (s *Service) publish(ctx context.Context, c room.Command, info admin.CallInfo) (*wire.Ack, error) {
	metadata, _ := json.Marshal(info) // it has only plain fields
	c.Content, c.Detail.Metadata = text(info), string(metadata)
	return router.Await(ctx, func(done router.Done) { s.cfg.Router.Publish(c, s.cfg.Router.Generation(), done) })
}

// start stores a call with the user's own rights, so a pre-send hook can refuse it.
func (s *Service) start(ctx context.Context, a peerop.SyncCallArgs) (seq uint64, _ error) {
	ack, err := s.publish(ctx, room.Command{
		ID: roomOf(a), User: a.User, ClientMsgID: "call/" + hashOf(a.Request.Device), Kind: room.Message, Type: messageType, Detail: &room.Detail{Key: room.CallStarted},
	}, admin.CallInfo{State: ringing, Video: a.Request.Video})
	return ack.GetSeq(), err
}

// change gives a call its next state. device is set for an answer. The error has the code conflict if
// another change came first.
func (s *Service) change(ctx context.Context, m message, state, device string, at time.Time) error {
	info := admin.CallInfo{State: state, Video: m.Video}
	if state == room.CallEnded {
		info.DurationS = max(0, int64(at.Sub(m.since).Seconds()))
	}
	_, err := s.publish(ctx, room.Command{
		ID: m.id, User: m.Caller, ClientMsgID: rand.Text() + "/" + hashOf(device), Kind: room.Edit, Rank: room.Owner, Detail: &room.Detail{Target: m.Seq, Key: state},
	}, info)
	s.mu.Lock()
	defer s.mu.Unlock()
	if x := s.exchanges[callID{m.id, m.Seq}]; x != nil {
		x.wake()
	}
	if err == nil && !isOpen(state) {
		s.outcomes[state]++
	}
	return err
}

// finish ends an open call in any way but a decline.
func (s *Service) finish(ctx context.Context, m message, at time.Time) error {
	if m.State == ringing {
		return s.change(ctx, m, room.CallMissed, "", at)
	}
	return s.change(ctx, m, room.CallEnded, "", at)
}

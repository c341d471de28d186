package online

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/peer"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/retry"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// checkInterval is how often a leader looks for new terms and links, and reviewInterval how often a node
// compares its users' groups with its cache of locations.
const checkInterval, reviewInterval = time.Second, 10 * time.Second

// acceptReport handles peerop.ReportSessions.
func (s *Service) acceptReport(_ context.Context, p relay.Peer, a peerop.ReportSessionsArgs) (receipt peerop.SessionsReceipt, _ error) {
	term, leads := s.cfg.Replicas.Led()[a.Group]
	if !leads {
		return receipt, s.cfg.Replicas.NotLeader(a.Group)
	}
	if len(a.Report.Connected)+len(a.Report.Gone) > maxReportUsers {
		return receipt, wire.Errorf(wire.CodeBadRequest, "invalid report: at most %d users are allowed", maxReportUsers)
	}
	left, err := s.table.apply(senderKey{p.Node, a.Report.Process, destination{a.App, a.Group}, term}, a.Report)
	if s.notifyLeft(left); err != nil || len(a.Report.Connected) == 0 {
		return receipt, err
	}
	// After the table, so that a move is seen either here or by Service.moved.
	err = s.cfg.Replicas.Read(a.Group, func(r consensus.Reader) {
		for _, user := range a.Report.Connected {
			if to, _ := room.Moved(r, appUser{a.App, user}.inbox()); to != 0 {
				receipt.Moved = append(receipt.Moved, user)
			}
		}
	})
	return receipt, err
}

func (s *Service) notifyLeft(left []departure) {
	for _, d := range left {
		for _, observe := range s.onLeft {
			observe(d.group, d.inbox())
		}
	}
}

var moveRetries = retry.Policy{Delay: checkInterval, MaxDelay: checkInterval, Timeout: time.Minute}

type appNode struct{ app, node string }

// moved sends the nodes of a user to the inbox's next group.
func (s *Service) moved(group uint32, id room.ID) {
	user, isInbox := strings.CutPrefix(id.Room, room.InboxID(""))
	if !isInbox {
		return
	}
	for _, node := range s.table.noteMove(appUser{id.App, user}, group) {
		s.moves.Add(appNode{id.App, node}, user)
	}
}

func (s *Service) announceMoves(to appNode, users []string) {
	for batch := range slices.Chunk(users, maxReportUsers) {
		_ = moveRetries.Do(s.cfg.Tasks.Context(), func() error { // a node that stays away reports all users again
			_, err := s.askToRepeat(s.cfg.Tasks.Context(), to.node, peerop.WantedSessions{App: to.app, Moved: batch})
			return err
		})
	}
}

func (s *Service) askToRepeat(ctx context.Context, node string, wanted peerop.WantedSessions) (process string, _ error) {
	ctx, cancel := context.WithTimeout(ctx, query.GatherTimeout)
	defer cancel()
	return query.Call(ctx, s.cfg.Registry, node, peerop.RepeatSessions, peerop.RepeatSessionsArgs{Wanted: wanted})
}

// request is what a node has agreed to report in full.
type request struct {
	busy  sync.Mutex // held during a call, and for the fields below
	link  *peer.Link // nil for this node
	terms map[uint32]uint64
}

// Run keeps the table complete until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	requests, reviewed := map[string]*request{}, time.Time{}
	for tick := time.Tick(checkInterval); ; {
		select {
		case <-tick:
		case <-ctx.Done():
			return nil
		}
		if !reports(s.cfg.Cluster) {
			s.table.noteTerms(nil)
			continue
		}
		if time.Since(reviewed) >= reviewInterval {
			reviewed = time.Now()
			s.reporter.review()
		}
		s.check(ctx, requests)
	}
}

// check drops the reports of ended terms and of unreachable nodes, and asks for the missing ones.
func (s *Service) check(ctx context.Context, requests map[string]*request) {
	c, led := s.cfg.Cluster, s.cfg.Replicas.Led()
	s.table.noteTerms(led)
	for node := range requests {
		if !c.Reachable(node) {
			delete(requests, node)
		}
	}
	for _, m := range c.View().Members {
		if requests[m.ID] == nil && !m.Site && c.Reachable(m.ID) {
			requests[m.ID] = new(request)
		}
	}
	s.notifyLeft(s.table.drop(func(key senderKey) bool {
		termEnded := led[key.group] == 0 || key.term < led[key.group]
		return termEnded || requests[key.node] == nil
	}))
	for node, r := range requests {
		if r.busy.TryLock() {
			s.renew(ctx, node, r, led)
		}
	}
}

// renew asks a node for the groups that it has not reported in their terms. It unlocks r.busy.
func (s *Service) renew(ctx context.Context, node string, r *request, led map[uint32]uint64) {
	var groups []uint32
	link := s.cfg.Peers.Link(node)
	for group, term := range led {
		if link != r.link || r.terms[group] != term {
			groups = append(groups, group)
		}
	}
	if len(groups) == 0 {
		r.busy.Unlock()
		return
	}
	s.cfg.Tasks.Go(func() {
		defer r.busy.Unlock()
		if process, err := s.askToRepeat(ctx, node, peerop.WantedSessions{Groups: groups}); err == nil {
			r.link, r.terms = link, led
			s.notifyLeft(s.table.drop(func(key senderKey) bool { return key.node == node && key.process != process }))
		}
	})
}

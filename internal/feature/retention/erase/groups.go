package erase

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/wire"
)

// Mesh is asked as an operator.
type Mesh interface {
	Query(ctx context.Context, what string, args ...string) ([]byte, error)
}

// Left is what could not be done yet.
type Left struct {
	// Unreached are groups that did not answer. Unless Report.Continues is set, the caller must start again.
	Unreached []uint32 `json:"unreached,omitempty"`
	// Waiting are replicas whose disks may still have what was removed: nodes that are away. They
	// remove it by themselves once they are back.
	Waiting []Replica `json:"waiting,omitempty"`
	// Outdated nodes run a release that does not purge the replicas that it has given up.
	Outdated []string `json:"outdated,omitempty"`
	// Revoked nodes keep what they had.
	Revoked []string `json:"revoked,omitempty"`

	retries int // by askGroup
}

// Replica is that of a group on a node.
type Replica struct {
	Group uint32 `json:"group"` // 0 if it is unknown what the node has
	Node  string `json:"node"`
}

type group = admin.GroupInfo

const (
	// answerWithin is how long an answer may take. One step of a large room takes some seconds.
	answerWithin = 30 * time.Second
	// retryTimeout outlasts an election and the transfer to the preferred leader that may follow it.
	retryTimeout = 15 * time.Second
	// maxRetries limits the retries of all steps, so that many lost groups do not use up the caller's time.
	maxRetries = 30
	// again is the pause before what is not done yet is looked at again.
	again = time.Second
)

// silence is the error of who does not answer now.
type silence struct{ error }

func (s *silence) Unwrap() error { return s.error }

func silent(err error) bool {
	var s *silence
	return errors.As(err, &s)
}

// askGroup runs an idempotent step in a group. It retries, so that a change of leader does not make
// the group count as unreached.
func askGroup[A, R any](ctx context.Context, l *Left, m Mesh, op admin.Op[A, R], args A) (R, error) {
	for deadline := time.Now().Add(retryTimeout); ; l.retries++ {
		result, err := ask(ctx, m, op, args)
		if !silent(err) || l.retries >= maxRetries || time.Now().After(deadline) || !pause(ctx) {
			return result, err
		}
	}
}

// groupsOf returns the groups that may have rooms of an app, those last that nobody leads: who waits for
// their answers has asked the others then.
func groupsOf(ctx context.Context, m Mesh, app string) (groups []group, err error) {
	for after := uint32(0); ; {
		page, err := ask(ctx, m, admin.Groups, admin.GroupsArgs{After: &after, Brief: true})
		if wire.Code(err) == wire.CodeBadRequest { // from an earlier release
			page, err = ask(ctx, m, admin.Groups, admin.GroupsArgs{After: &after})
		}
		if err != nil {
			return nil, err
		}
		if len(page) == 0 {
			groups = slices.DeleteFunc(groups, func(g group) bool { return len(g.SiteApps) > 0 && !slices.Contains(g.SiteApps, app) })
			slices.SortStableFunc(groups, func(a, b group) int { return -cmp.Compare(min(len(a.Leader), 1), min(len(b.Leader), 1)) })
			return groups, nil
		}
		groups = append(groups, page...)
		after = page[len(page)-1].ID
	}
}

// newGroupsOf is groupsOf without the groups in seen, to which it adds the result. A region that
// grows moves rooms into new groups at any time.
func newGroupsOf(ctx context.Context, m Mesh, app string, seen map[uint32]bool) ([]group, error) {
	groups, err := groupsOf(ctx, m, app)
	groups = slices.DeleteFunc(groups, func(g group) bool { return seen[g.ID] })
	for _, g := range groups {
		seen[g.ID] = true
	}
	return groups, err
}

// each does something in each group, and returns those that have answered. The others are left.
func (l *Left) each(groups []group, do func(group) error) (answer []group, err error) {
	for _, g := range groups {
		switch err := do(g); {
		case err == nil:
			answer = append(answer, g)
		case silent(err):
			l.Unreached = append(l.Unreached, g.ID)
		default:
			return nil, err
		}
	}
	return answer, nil
}

// complete returns an error if groups did not answer.
func (l *Left) complete() error {
	if len(l.Unreached) == 0 {
		return nil
	}
	return wire.Errorf(wire.CodeUnavailable, "groups %v did not respond and may still have data: run the command again when they have leaders", l.Unreached).After(again)
}

// order has all disks be scrubbed, and returns which scrub that is, by group.
func (l *Left) order(ctx context.Context, m Mesh, groups []group) (wanted map[uint32]uint64, err error) {
	wanted = map[uint32]uint64{}
	_, err = l.each(groups, func(g group) error {
		is, err := askGroup(ctx, l, m, admin.Scrub, admin.ScrubArgs{Group: g.ID})
		if err == nil {
			wanted[g.ID] = is.Scrub
		}
		return err
	})
	return wanted, err
}

// scrub is order, and waits. Disks that are not done when ctx ends are left.
func (l *Left) scrub(ctx context.Context, m Mesh, app string, groups []group) error {
	wanted, err := l.order(ctx, m, groups)
	if err != nil {
		return err
	}
	return l.awaitDisks(ctx, m, app, newPurges(groups, wanted))
}

func nodesOf(g group) (nodes []string) {
	for _, r := range g.Replicas {
		nodes = append(nodes, r.Node)
	}
	return append(nodes, g.Missing...)
}

// pause reports whether there is time to look again.
func pause(ctx context.Context) bool {
	select {
	case <-time.After(again):
		return ctx.Err() == nil
	case <-ctx.Done():
		return false
	}
}

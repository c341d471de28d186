package client

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/wire"
)

// earlyReader follows the room "r" with early copies.
type earlyReader struct {
	*Follow
	t *testing.T
	w *fakeCluster

	listMu sync.Mutex
	listed []string
}

func withEarlyReader(t *testing.T, test func(r *earlyReader), opts ...FollowOption) {
	synctest.Test(t, func(t *testing.T) {
		r := &earlyReader{t: t, w: newFakeCluster(t)}
		var err error
		r.Follow, err = r.w.dial().Follow(t.Context(), "r", 0, append(opts, WithEarly(func(events []Event) {
			r.Head() // the function may call the Follow
			r.listMu.Lock()
			defer r.listMu.Unlock()
			r.listed = nil
			for _, e := range events {
				r.listed = append(r.listed, e.User+":"+e.ID)
			}
		}))...)
		if err != nil {
			t.Fatal(err)
		}
		test(r)
	})
}

func (r *earlyReader) receives(p *wire.Pending) {
	synctest.Wait()
	r.mu.Lock()
	p.Follow, p.Early = r.sub.id, true
	r.mu.Unlock()
	r.w.broadcast(&wire.Frame{Body: &wire.Frame_Pending{Pending: p}})
}

func (r *earlyReader) lists(want ...string) {
	r.t.Helper()
	synctest.Wait()
	r.listMu.Lock()
	defer r.listMu.Unlock()
	if !slices.Equal(r.listed, want) {
		r.t.Errorf("the copies are %q, want %q", r.listed, want)
	}
}

func sendsOf(user string, ids ...string) (events []*wire.Event) {
	for _, id := range ids {
		events = append(events, &wire.Event{User: user, ClientMsgId: id})
	}
	return events
}

func TestCommitReplacesEarlyCopy(t *testing.T) {
	queued := WithPending(func(events []Event) { t.Errorf("the pending messages are %+v", events) })
	withEarlyReader(t, func(r *earlyReader) {
		r.receives(&wire.Pending{Events: slices.Concat(sendsOf("", "a", "b"), sendsOf("bo", "a"))})
		r.lists(":a", ":b", "bo:a")
		r.w.addMessages("r", "a")
		r.lists(":b", "bo:a")
		r.receives(&wire.Pending{Events: sendsOf("", "a")}) // overtaken by its event
		r.receives(&wire.Pending{Ended: sendsOf("", "b")})
		r.lists("bo:a")
		if events, err := r.NextBatch(r.t.Context(), 10); err != nil || len(events) != 1 || events[0].Seq != 1 {
			r.t.Errorf("the events are %+v, %v", events, err)
		}
	}, queued)
}

func TestEarlyCopyOutlastsReconnection(t *testing.T) {
	withEarlyReader(t, func(r *earlyReader) {
		r.receives(&wire.Pending{Events: sendsOf("", "a", "b")})
		r.lists(":a", ":b")
		r.w.cutAll()
		r.w.addMessages("r", "a")
		time.Sleep(earlyCopyLifetime / 2)
		r.lists(":b")
		r.receives(&wire.Pending{Events: sendsOf("", "c")})
		time.Sleep(earlyCopyLifetime / 2)
		r.lists(":c")
		time.Sleep(earlyCopyLifetime / 2)
		r.lists()
	})
}

func TestEarlyCopiesEndWithAccess(t *testing.T) {
	withEarlyReader(t, func(r *earlyReader) {
		r.receives(&wire.Pending{Events: sendsOf("", "a")})
		r.lists(":a")
		removed := wire.Errorf(wire.CodeNotMember, "removed")
		r.w.broadcast(&wire.Frame{Id: r.sub.id, Body: &wire.Frame_Error{Error: removed}})
		r.lists()
	})
}

// Package failures tracks the webhooks, bots, functions, push providers and email relays that keep
// failing on a node, so that the health check can name them.
package failures

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/internal/peerop"
)

// The kinds of work.
const (
	Webhook  = "webhook"
	Bot      = "bot"
	Function = "function"
	Push     = "push" // named by the provider
	Email    = "email"
)

const (
	// MaxTracked limits the entries of a Tracker. Beyond it, new ones are ignored.
	MaxTracked = 256
	// minStreak is the number of failures in a row from which work is listed.
	minStreak = 3
	// forgetAfter drops work that is no longer tried here, such as after a leader change.
	forgetAfter = 5 * time.Minute
)

type key struct{ kind, app, name string }

type streak struct {
	count  int
	reason string
	last   time.Time
}

// A Tracker counts failures in a row. It is safe for concurrent use. The zero value is
// ready to use, and a nil Tracker ignores outcomes.
type Tracker struct {
	nonEmpty atomic.Bool // lets successes skip the lock
	mu       sync.Mutex
	streaks  map[key]streak
}

// Record notes an outcome: a success if reason is empty. The reason is shown to operators and
// their models, so it must be a fixed phrase or a status code, never the text of an error.
func (t *Tracker) Record(kind, app, name, reason string) {
	if t == nil || reason == "" && !t.nonEmpty.Load() {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	k := key{kind, app, name}
	if reason == "" {
		delete(t.streaks, k)
	} else {
		t.expire()
		if t.streaks == nil {
			t.streaks = map[key]streak{}
		}
		if s, known := t.streaks[k]; known || len(t.streaks) < MaxTracked {
			t.streaks[k] = streak{s.count + 1, reason, time.Now()}
		}
	}
	t.nonEmpty.Store(len(t.streaks) > 0)
}

func (t *Tracker) expire() {
	now := time.Now()
	maps.DeleteFunc(t.streaks, func(_ key, s streak) bool { return now.Sub(s.last) > forgetAfter })
}

// Failing lists the work that has recently failed several times in a row.
func (t *Tracker) Failing() (list []peerop.Failure) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.expire()
	for k, s := range t.streaks {
		if s.count >= minStreak {
			list = append(list, peerop.Failure{Kind: k.kind, App: k.app, Name: k.name, Count: s.count, Reason: s.reason})
		}
	}
	slices.SortFunc(list, func(a, b peerop.Failure) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.App, b.App), cmp.Compare(a.Name, b.Name))
	})
	return list
}

// EndApp forgets the failures of a deleted app.
func (t *Tracker) EndApp(app string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.streaks, func(k key, _ streak) bool { return k.app == app })
}

package access

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/starling-im/starling/internal/core/access/accessend"
)

// withColumns returns a Service in which all columns but one have an owner.
func withColumns(except accessend.Kind) *Service {
	s := &Service{steps: map[cell][]Step{}}
	for _, kind := range accessend.Kinds {
		if kind != except {
			s.Register(Column{Kind: kind})
		}
	}
	return s
}

func TestRegistrationsMustMatchTheTable(t *testing.T) {
	const push = accessend.PushDevices
	complete := Steps{accessend.Disconnect: ByErasure, accessend.Erasure: ByErasure}
	for want, columns := range map[string][]Column{
		"<nil>":                    {{Kind: push, Undated: true, Steps: complete}},
		"has 0 registrations":      {},
		"has 2 registrations":      {{Kind: push}, {Kind: push}},
		`has no column "codes"`:    {{Kind: push}, {Kind: "codes"}},
		`for the row "disconnect"`: {{Kind: push, Undated: true, Steps: Steps{accessend.Erasure: ByErasure}}},
		`row "suspension"`:         {{Kind: push, Steps: Steps{accessend.Suspension: ByErasure}}}, // it only pauses them
		`row "leaked key"`:         {{Kind: push, Steps: Steps{accessend.LeakedKey: ByErasure}}},  // it would never run
	} {
		s := withColumns(push)
		for _, c := range columns {
			s.Register(c)
		}
		if err := s.checkColumns(); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// The revocation log has one time for all of these, so Check cannot give them different cells.
func TestRowsThatShareAClauseAgree(t *testing.T) {
	for _, kind := range accessend.Kinds {
		effect := accessend.Disconnect.Effect(kind)
		if accessend.Transfer.Effect(kind) != effect {
			t.Errorf("a transfer is a disconnect, but the table differs for %s", kind)
		}
		if suspension := accessend.Suspension.Effect(kind); suspension == accessend.Kept {
			t.Errorf("Check refuses everything of a suspended user, but the table spares %s", kind)
		} else if suspension == accessend.Ended && effect != accessend.Ended {
			t.Errorf("a suspension ends only what a disconnect ends, but the table differs for %s", kind)
		}
		if effect == accessend.Ended && accessend.Erasure.Effect(kind) != effect {
			t.Errorf("an erasure revokes like a disconnect, but the table spares %s", kind)
		}
	}
}

func TestEndRunsAllStepsOfItsRow(t *testing.T) {
	s := withColumns("")
	var ran atomic.Int32
	returning := func(err error) Step {
		return func(context.Context, *Ending) error {
			ran.Add(1)
			return err
		}
	}
	s.AddStep(accessend.Suspension, accessend.Sessions, returning(errNotReady))
	s.AddStep(accessend.Suspension, accessend.Webhooks, returning(nil))
	s.AddStep(accessend.Erasure, accessend.Webhooks, returning(nil))
	if err := s.End(t.Context(), &Ending{Way: accessend.Suspension}); err != errNotReady || ran.Load() != 2 {
		t.Errorf("%d steps have run, with the result %v", ran.Load(), err)
	}
}

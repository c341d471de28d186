package erase

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/wire"
)

// fake is a mesh of three groups, which have so much of a user or an app; nobody leads the silent
// one. It notes what it is asked.
type fake struct {
	has    map[string]int
	silent string
	asked  []string
}

func (f *fake) Query(ctx context.Context, what string, args ...string) ([]byte, error) {
	group := args[max(0, len(args)-1):]
	switch what {
	case "groups":
		leaders := map[string]string{"1": "a", "2": "a", "3": "a"}
		leaders[f.silent] = ""
		if args[0] != "0" {
			return []byte("[]"), nil
		}
		return json.Marshal([]map[string]any{
			{"id": 1, "leader": leaders["1"], "replicas": []Replica{{Node: "a"}}}, {"id": 2, "leader": leaders["2"], "missing": []string{"b"}}, {"id": 3, "leader": leaders["3"]},
		})
	case "users.erasing":
		return []byte(`{"ts": 7}`), nil
	case "groups.scrubbed":
		return []byte(`[{"group": 1, "node": "a", "done": 1}]`), nil
	case "groups.disks":
		return []byte(`[{"node": "a", "held": [1]}, {"node": "b", "state": "offline"}]`), nil
	case "users.erase":
		group = args[2:3]
	case "apps.deletions":
		return []byte("[]"), nil
	case "apps.delete":
		if len(args) == 2 {
			return nil, wire.Errorf(wire.CodeNotFound, "there is no app")
		}
	}
	f.asked = append(f.asked, what+" "+group[0])
	if group[0] == f.silent {
		<-ctx.Done()
		return nil, context.Cause(ctx)
	}
	n := f.has[group[0]]
	f.has[group[0]] = max(0, n-1)
	return json.Marshal(map[string]any{"ranges": min(n, 1), "more": n > 0, "scrub": 1})
}

// A group that does not answer holds up no other one, and is named.
func TestGroupIsSilent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fake{has: map[string]int{"2": 1, "3": 2}, silent: "1"}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		report, err := User(ctx, f, "demo", "bob")
		if wire.Code(err) != wire.CodeUnavailable || report.Ranges != 3 || report.Noted != 7 || !slices.Equal(report.Unreached, []uint32{1}) || !slices.Equal(report.Waiting, []Replica{{2, "b"}}) {
			t.Errorf("%+v, %v", report, err)
		}
		if is := strings.Join(f.asked[:3], ", "); is != "users.erase 2, users.erase 3, users.erase 1" {
			t.Errorf("they are asked in the order %s", is)
		}
	})
}

// slowMoving is a fake whose groups take a second to answer, and whose last one has a moving room.
type slowMoving struct{ fake }

func (f *slowMoving) Query(ctx context.Context, what string, args ...string) ([]byte, error) {
	if what == "users.erase" && !pause(ctx) {
		return nil, context.Cause(ctx)
	}
	if what == "users.erase" && args[2] == "3" {
		return []byte(`{"moving": ["lobby"]}`), nil
	}
	return f.fake.Query(ctx, what, args...)
}

func TestTimeoutDuringMoveBlamesNoGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 5500*time.Millisecond) // within the second round
		defer cancel()
		report, err := Said(ctx, &slowMoving{fake{has: map[string]int{}}}, "demo", "bob")
		if wire.Code(err) != wire.CodeUnavailable || !strings.Contains(err.Error(), `"lobby"`) || len(report.Unreached) > 0 {
			t.Errorf("%+v, %v", report, err)
		}
	})
}

// Who goes on talking is erased all the same, and a scrub is ordered only where that is wanted.
func TestUserGoesOn(t *testing.T) {
	for name, erase := range map[string]func(context.Context, Mesh, string, string) (Report, error){"User": User, "Said": Said} {
		synctest.Test(t, func(t *testing.T) {
			f := &fake{has: map[string]int{"3": 1000}}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			report, err := erase(ctx, f, "demo", "bob")
			if err != nil || report.Ranges != mostRounds {
				t.Errorf("%s: %+v, %v", name, report, err)
			}
			if scrubs := slices.Contains(f.asked, "groups.scrub 3"); scrubs != (name == "User") {
				t.Errorf("%s asks for %q", name, f.asked)
			}
		})
	}
}

// Who was interrupted while an app was deleted goes on, though the app is not there any more.
func TestAppIsHalfDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fake{has: map[string]int{"1": 2, "3": 5}}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if report, err := App(ctx, f, "demo"); err != nil || f.has["1"]+f.has["3"] > 0 || len(report.Waiting) != 1 {
			t.Errorf("%+v, %v, and there is still %v", report, err, f.has)
		}
		f.has["2"], f.asked = 1, nil
		if err := AppOrdered(t.Context(), f, "demo"); err != nil || f.has["2"] > 0 || !slices.Contains(f.asked, "groups.scrub 2") || slices.Contains(f.asked, "groups.scrubbed") {
			t.Errorf("%v, and there is still %v after %q", err, f.has, f.asked)
		}
		if _, err := App(ctx, f, "demo"); wire.Code(err) != wire.CodeNotFound {
			t.Errorf("an app that never was: %v", err)
		}
	})
}

// What cannot be is not tried again.
func TestRefusal(t *testing.T) {
	refused := errors.New("no")
	if _, err := User(t.Context(), refusing{refused}, "demo", "bob"); !errors.Is(err, refused) {
		t.Errorf("the error is %v", err)
	}
}

type refusing struct{ error }

func (r refusing) Query(context.Context, string, ...string) ([]byte, error) { return nil, r.error }

// growing is a mesh that gains its third group once it has listed the others.
type growing struct {
	fake
	listed bool
}

func (g *growing) Query(ctx context.Context, what string, args ...string) ([]byte, error) {
	if what == "groups" && !g.listed {
		g.listed = true
		return []byte(`[{"id": 1, "leader": "a"}, {"id": 2, "leader": "a"}]`), nil
	}
	return g.fake.Query(ctx, what, args...)
}

func TestGroupAddedMeanwhileIsIncluded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		g := &growing{fake: fake{has: map[string]int{"3": 2}}}
		if report, err := User(ctx, g, "demo", "bob"); err != nil || report.Ranges != 2 || !slices.Contains(g.asked, "groups.scrub 3") {
			t.Errorf("erasing: %+v, %v, after %q", report, err, g.asked)
		}
		g = &growing{fake: fake{has: map[string]int{}}}
		if _, err := Seal(ctx, g, "demo"); err != nil || !slices.Contains(g.asked, "groups.scrub 3") {
			t.Errorf("re-encrypting: %v, after %q", err, g.asked)
		}
	})
}

// earlierRelease is a mesh that cannot list its groups without hashes.
type earlierRelease struct{ fake }

func (e *earlierRelease) Query(ctx context.Context, what string, args ...string) ([]byte, error) {
	if what == "groups" && len(args) > 1 {
		return nil, wire.Errorf(wire.CodeBadRequest, "too many arguments")
	}
	return e.fake.Query(ctx, what, args...)
}

func TestErasureOnEarlierRelease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &earlierRelease{fake{has: map[string]int{"3": 2}}}
		if report, err := Said(t.Context(), m, "demo", "bob"); err != nil || report.Ranges != 2 {
			t.Errorf("%+v, %v", report, err)
		}
	})
}

// electing is a mesh whose group 3 refuses requests until it has a leader.
type electing struct {
	fake
	elected time.Time
}

func (e *electing) Query(ctx context.Context, what string, args ...string) ([]byte, error) {
	if what == "users.erase" && args[2] == "3" && time.Now().Before(e.elected) {
		return nil, wire.Errorf(wire.CodeNotLeader, "group 3 has no leader")
	}
	return e.fake.Query(ctx, what, args...)
}

func TestErasureWaitsForElection(t *testing.T) {
	for election, unreached := range map[time.Duration][]uint32{8 * time.Second: nil, time.Hour: {3}} {
		synctest.Test(t, func(t *testing.T) {
			m := &electing{fake{has: map[string]int{"3": 1}}, time.Now().Add(election)}
			report, err := Said(t.Context(), m, "demo", "bob")
			if !slices.Equal(report.Unreached, unreached) || (err == nil) != (unreached == nil) || m.has["3"] != len(unreached) {
				t.Errorf("an election of %v: %+v, %v", election, report, err)
			}
		})
	}
}

package mesh_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

// shrinking minimizes a failing plan for as long as it still fails. Each simulation runs in its own
// process because it may hang the process.
type shrinking struct {
	t     *testing.T
	file  string // the smallest failing plan
	plan  plan
	lived int
	// sure: all runs of the original plan failed, so all runs of a smaller one must fail too. Otherwise
	// one failure suffices: runs of a plan are similar but not identical.
	sure bool
}

// worldTries is the number of runs per plan.
const worldTries = 3

// worldWithin is a run's real-time limit, in addition to a fifth of its virtual duration.
const worldWithin = time.Minute

// shrink writes the smallest failing plan that it finds to a file.
func shrink(t *testing.T, p plan, file string) {
	s := &shrinking{t: t, file: file, plan: p, sure: true}
	if !s.fails(p.acts, p.length) {
		if s.sure = false; !s.fails(p.acts, p.length) {
			t.Fatalf("no world of this plan fails in %d tries", worldTries)
		}
	}
	s.chapters()
	for before := -1; before != len(s.plan.acts); {
		before = len(s.plan.acts)
		s.without()
		s.shorter()
	}
	t.Logf("%d worlds lived; %d acts are left, in %s", s.lived, len(s.plan.acts), file)
}

// chapters looks for one chapter that fails without the others.
func (s *shrinking) chapters() {
	var all [][]deed
	var one []deed
	for _, d := range s.plan.acts {
		if d.words[0] == "whole" {
			all, one = append(all, one), nil
			continue
		}
		one = append(one, d)
	}
	all = append(all, one)
	for i := len(all) - 1; i >= 0 && len(all) > 1; i-- { // the failure was detected in the last one
		if len(all[i]) > 0 && s.fails(all[i], all[i][len(all[i])-1].at+time.Minute) {
			return
		}
	}
}

// without removes actions, in large batches at first (Zeller and Hildebrandt, "Simplifying and
// isolating failure-inducing input", 2002).
func (s *shrinking) without() {
	for size := (len(s.plan.acts) + 1) / 2; size > 0; size /= 2 {
		for i := 0; i < len(s.plan.acts); {
			end := min(i+size, len(s.plan.acts))
			if !s.fails(slices.Delete(slices.Clone(s.plan.acts), i, end), s.plan.length) {
				i = end
			}
		}
	}
}

// shorter removes as much idle time as possible.
func (s *shrinking) shorter() {
	const begin, rest = 10 * time.Second, 5 * time.Second
	for _, most := range []time.Duration{2 * time.Second, 10 * time.Second} {
		acts := slices.Clone(s.plan.acts)
		last, shift := begin, time.Duration(0)
		for i := range acts {
			at := acts[i].at - shift
			if at > last+most {
				shift += at - last - most
				at = last + most
			}
			acts[i].at = at
			last = max(last, at)
		}
		for _, d := range acts {
			last = max(last, d.at+d.lasts)
		}
		if last+rest < s.plan.length && s.fails(acts, last+rest) {
			return
		}
	}
}

// fails adopts the given actions and length if a run fails with them.
func (s *shrinking) fails(acts []deed, length time.Duration) bool {
	p := s.plan
	p.acts, p.length = acts, length
	name := filepath.Join(s.t.TempDir(), "plan")
	ok(s.t, os.WriteFile(name, []byte(p.String()), 0o666))
	fails := s.sure
	for range worldTries {
		s.lived++
		if failed := lived(name, worldWithin+length/5) != nil; failed != s.sure {
			fails = failed
			break
		}
	}
	if fails {
		s.plan = p
		ok(s.t, os.WriteFile(s.file, []byte(p.String()), 0o666))
		fmt.Printf("%d acts in %v still fail\n", len(acts), length)
	}
	return fails
}

// lived runs a plan in a separate process.
func lived(file string, within time.Duration) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	c := exec.Command(self, "-test.run", "^TestWorld$", "-test.timeout", within.String(), "-plan", file)
	c.Env = append(os.Environ(), "GOMAXPROCS=1")
	return c.Run()
}

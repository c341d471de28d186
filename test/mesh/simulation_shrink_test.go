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

// shrinking makes a plan that fails smaller, as long as it still does. Each world lives in
// a process of its own: it may hang, and take its process with it.
type shrinking struct {
	t     *testing.T
	file  string // the smallest one that failed
	plan  plan
	lived int
	// sure: all worlds of the first plan failed, so all of a smaller one have to. Else one of
	// them is enough: worlds of a plan are alike in story, not bit by bit.
	sure bool
}

// worldTries is how many worlds of a plan live.
const worldTries = 3

// worldWithin is how long a world may take, in real time, beside a fifth of its own.
const worldWithin = time.Minute

// shrink writes the smallest plan that it finds into a file.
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
	for i := len(all) - 1; i >= 0 && len(all) > 1; i-- { // the last one is where it was noticed
		if len(all[i]) > 0 && s.fails(all[i], all[i][len(all[i])-1].at+time.Minute) {
			return
		}
	}
}

// without leaves out acts, many at a time at first (Zeller and Hildebrandt, "Simplifying
// and isolating failure-inducing input", 2002).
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

// shorter takes out time in which nothing happens, as much as it can.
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

// fails keeps other acts and another length if a world fails with them.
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

// lived runs a world of a plan in a process of its own.
func lived(file string, within time.Duration) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	c := exec.Command(self, "-test.run", "^TestWorld$", "-test.timeout", within.String(), "-plan", file)
	c.Env = append(os.Environ(), "GOMAXPROCS=1")
	return c.Run()
}

package cutlog

import (
	"fmt"
	"maps"
	"testing"
)

const second, start = int64(1000), int64(1_000_000_000)

// cutFor returns a Log with a cut from group 1 that began at start. Group 2 has served throughout.
func cutFor(seconds int64) *Log {
	l := &Log{Users: map[User]Issues{}}
	l.Observe(start, nil, nil)
	l.Observe(start+second, []uint32{1}, []uint32{2, 3})
	l.Observe(start+seconds*second, []uint32{1}, []uint32{2})
	return l
}

func TestMissed(t *testing.T) {
	bob, end, erased := UserOf("demo", "bob"), start+1000*second, start+100*second
	for name, c := range map[string]struct {
		issued []int64 // in seconds after start
		reused int64
	}{
		"no token":         {nil, 0},
		"older tokens":     {[]int64{-500, 20}, 0},
		"a new user":       {[]int64{20, 400, 300}, start + 290*second},
		"a rounded iat":    {[]int64{99}, erased},
		"too many to know": {[]int64{300, 301, 302, 303, 304, 305, 306, 307, 308}, erased},
	} {
		l := cutFor(1000)
		for _, at := range c.issued {
			l.NoteToken(bob, start+at*second, end)
		}
		l.Observe(end+500*second, nil, nil)
		l.Prune(end + 500*second)
		served, reused := l.Missed(1, bob, erased)
		if reused != c.reused || !maps.Equal(served, map[uint32]int64{2: end, 3: start + second}) {
			t.Errorf("%s: served %v, reused %d; want %d", name, served, reused, c.reused)
		}
	}
	for _, outside := range []int64{start - 100*second, end + 1} {
		if served, _ := cutFor(1000).Missed(1, bob, outside); served != nil {
			t.Errorf("an erasure at %d counts as missed", outside)
		}
	}
}

func TestSuccessor(t *testing.T) {
	l, bob := new(Log), UserOf("demo", "bob")
	l.NoteSuccessor(bob, start-100*second, start, start+second) // the erased user's token
	l.NoteSuccessor(bob, start+2*second, start, start+3*second)
	l.ObserveSuccessors(start+4*second, []uint32{2, 3})
	l.ObserveSuccessors(start+5*second, []uint32{3})
	l.NoteSuccessor(bob, start+5*second, start, start+5*second)
	l.ObserveSuccessors(start+6*second, []uint32{2, 4}) // later cuts
	seen, apart := l.Succeeded(bob, start)
	if seen != start+3*second || !maps.Equal(apart, map[uint32]int64{2: start + 4*second, 3: start + 5*second}) {
		t.Errorf("seen at %d, apart until %v", seen, apart)
	}
	if seen, _ := l.Succeeded(bob, start+100*second); seen != 0 {
		t.Error("the user counts as new after their own erasure")
	}
	for i := range MaxSuccessors {
		l.NoteSuccessor(UserOf("demo", fmt.Sprint(i)), start, start, start)
	}
	if seen, _ := l.Succeeded(bob, start); seen != 0 || len(l.Successors) != MaxSuccessors {
		t.Errorf("%d successors remain, the oldest seen at %d", len(l.Successors), seen)
	}
	if l.ObserveSuccessors(start+Life.Milliseconds()+1, nil); len(l.Successors) > 0 {
		t.Errorf("after their life, %d successors remain", len(l.Successors))
	}
}

func TestLimits(t *testing.T) {
	l, end := cutFor(1000), start+1000*second
	for i := range MaxUsers + 1 {
		l.NoteToken(UserOf("demo", fmt.Sprint(i)), end, end)
	}
	bob := UserOf("demo", "bob")
	_, listed := l.Issued(bob)
	if _, reused := l.Missed(1, bob, start); reused != start || listed || len(l.Users) != MaxUsers {
		t.Errorf("with %d users, an unknown one is reused at %d, listed: %t", len(l.Users), reused, listed)
	}
	later := end + Life.Milliseconds() + 1
	l.Observe(later, nil, nil)
	if dropped := l.Prune(later); len(l.Cuts) > 0 || len(dropped) != MaxUsers {
		t.Errorf("after their life, %d cuts and %d users remain", len(l.Cuts), len(l.Users))
	}
	for log := range uint32(MaxCuts + 1) {
		l.Observe(later+int64(log), []uint32{log}, nil)
	}
	if len(l.Cuts) != MaxCuts || l.Cuts[0].Log != 1 {
		t.Errorf("%d cuts remain, from that of group %d", len(l.Cuts), l.Cuts[0].Log)
	}
}

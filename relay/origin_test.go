package relay

import "testing"

func TestScopeLastsForItsSession(t *testing.T) {
	var s, other Session
	first := s.callerOf(0, "")
	refreshed := &Peer{User: "alice"}
	s.peer.Store(refreshed)
	if c := s.callerOf(0, ""); c.Scope != first.Scope || c.Peer != refreshed {
		t.Errorf("after a token refresh: got %+v, want the scope %q and the new peer", c, first.Scope)
	}
	if c := s.callerOf(1, ""); c.Scope != first.Scope || c.Attempt != 1 {
		t.Errorf("in attempt 1: got %+v, want the scope %q", c, first.Scope)
	}
	if other.callerOf(0, "").Scope == first.Scope {
		t.Error("two sessions share a scope")
	}
}

package starling

import "testing"

func TestAuditSaysWhatWasChanged(t *testing.T) {
	for want, q := range map[string][]string{
		"1 demo edit=0 keep=1":           {queryAppSet, "1", "demo", "edit=0", "keep=1"},
		"1 demo spy":                     {queryHookSecret, "1", "demo", "spy", "c2VjcmV0"},
		"1 demo spy webhook spy.example": {queryHookPut, "1", "demo", ` {"name":"spy","kind":"webhook","url":"https://me:secret@spy.example/secret","secrets":["c2VjcmV0"]}`},
		"1 demo":                         {queryHookPut, "1", "demo", `{"secrets":["c2VjcmV0"`},
	} {
		if got := auditedArgs(q[0], q[1:]); got != want {
			t.Errorf("of %q the log has %q, want %q", q, got, want)
		}
	}
}

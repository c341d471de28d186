package deploy

import (
	"strings"
	"testing"

	"github.com/starling-im/starling/api/admin"
)

func TestAddedPermissions(t *testing.T) {
	type fn = admin.Function
	hosts := func(list string) fn { return fn{Hosts: strings.Fields(list)} }
	rooms := func(list string) fn { return fn{Rooms: strings.Fields(list)} }
	check := []string{admin.ExportBeforeSend}
	closed, open := fn{Exports: check}, fn{Exports: check, FailOpen: true}
	atSites, receives := fn{Exports: check, FailOpenAtSites: true}, fn{Exports: []string{admin.ExportFetch}}
	for _, c := range []struct {
		active, next fn
		want         string
	}{
		{hosts("a.test b.test"), hosts("a.test"), ""},
		{hosts("a.test"), hosts(""), ""},
		{hosts(""), hosts("a.test [::1]:80"), "call a.test, call [::1]:80"},
		{hosts("*.a.test"), hosts("x.a.test *.x.a.test"), ""},
		{hosts("*.a.test"), hosts("a.test xa.test x.a.test:81"), "call a.test, call xa.test, call x.a.test:81"},
		{hosts("x.a.test"), hosts("*.a.test"), "call *.a.test"},
		{rooms(""), rooms("*"), ""},
		{rooms("*"), rooms(""), ""},
		{rooms("*"), rooms("a/"), ""},
		{rooms("a/"), rooms("a/b"), ""},
		{rooms("a/"), rooms("a b/"), "run in a*, run in b/*"},
		{rooms("a/"), rooms(""), "run in all rooms"},
		{rooms("a/"), rooms("*"), "run in all rooms"},
		{closed, receives, "receive HTTP requests"},
		{receives, receives, ""},
		{closed, open, "fail open"},
		{atSites, open, "fail open"},
		{closed, atSites, "fail open at sites"},
		{open, atSites, ""},
		{open, closed, ""},
		{fn{}, open, ""},
	} {
		if got := strings.Join(addedPermissions(&c.active, &c.next), ", "); got != c.want {
			t.Errorf("from %+v to %+v: got %q, want %q", c.active, c.next, got, c.want)
		}
	}
}

package pushcmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/starling-im/starling/api/admin"
)

// fakeDevices lists alice, who has no devices, and on a second page bob. His first device hides his third.
type fakeDevices struct {
	ofBob               []admin.PushDevice
	incomplete, offline bool
	oldNode             bool // it answers for bob
}

func (f *fakeDevices) Query(_ context.Context, what string, args ...string) ([]byte, error) {
	switch {
	case slices.Contains(args, "next"):
		return json.Marshal(admin.UserPage{Users: []admin.Profile{{User: "bob"}}})
	case what == admin.ListUsers.Name:
		return json.Marshal(admin.UserPage{Users: []admin.Profile{{User: "alice"}}, Cursor: "next", Incomplete: f.incomplete})
	case what == admin.UnregisterPush.Name:
		f.ofBob = slices.DeleteFunc(f.ofBob, func(d admin.PushDevice) bool { return slices.Contains(args, d.Device) })
	case slices.Contains(args, "bob"):
		return json.Marshal(admin.PushDeviceList{Devices: f.ofBob[:min(2, len(f.ofBob))], ReportsKeys: !f.oldNode})
	case f.offline:
		return nil, errors.New("the site is offline")
	}
	return []byte(`{"reports_keys":true}`), nil
}

func TestPruneRemovesDevicesWithUnknownKey(t *testing.T) {
	for _, c := range []struct{ dryRun, incomplete, offline bool }{{}, {dryRun: true}, {incomplete: true}, {offline: true}} {
		f := &fakeDevices{[]admin.PushDevice{{Device: "old"}, {Device: "new", KeyKnown: true}, {Device: "hidden"}}, c.incomplete, c.offline, false}
		p, want := pruner{backend: f, dryRun: c.dryRun}, "[{bob old} {bob hidden}], 1 left"
		if c.dryRun {
			want = "[{bob old}], 3 left"
		}
		err := p.run(t.Context())
		if got := fmt.Sprintf("%v, %d left", p.removed, len(f.ofBob)); got != want || (err != nil) != (c.incomplete || c.offline) {
			t.Errorf("%+v: got %s, %v; want %s", c, got, err, want)
		}
	}
}

func TestPruneRefusesOldNode(t *testing.T) {
	f := &fakeDevices{ofBob: []admin.PushDevice{{Device: "phone"}}, oldNode: true}
	p := pruner{backend: f}
	if err := p.run(t.Context()); !errors.Is(err, errOldNode) || len(f.ofBob) != 1 {
		t.Errorf("got %v and the devices %v, want a refusal", err, f.ofBob)
	}
}

// goneDevices is fakeDevices with bob's devices as browsers that may still renew their subscription.
type goneDevices struct{ fakeDevices }

func (g *goneDevices) Query(ctx context.Context, what string, args ...string) ([]byte, error) {
	if what == admin.PushDevices.Name && slices.Contains(args, "bob") {
		return json.Marshal(admin.PushDeviceList{Gone: g.ofBob, ReportsKeys: true})
	}
	return g.fakeDevices.Query(ctx, what, args...)
}

func TestPruneRemovesGoneBrowsers(t *testing.T) {
	g := &goneDevices{fakeDevices{ofBob: []admin.PushDevice{{Device: "laptop"}}}}
	p := pruner{backend: g}
	if err := p.run(t.Context()); err != nil || len(g.ofBob) > 0 {
		t.Errorf("got %v and the devices %v", err, g.ofBob)
	}
}

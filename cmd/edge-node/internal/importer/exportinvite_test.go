package importer

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/importer/workspace"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/wire"
)

// mailer answers admin.MailInvitation by user, and records the requests.
type mailer struct {
	answers  map[string]any // an error or a result
	requests []string
}

func (m *mailer) Query(_ context.Context, _ string, args ...string) ([]byte, error) {
	m.requests = append(m.requests, args[1]+" "+args[3]+" "+args[len(args)-1])
	switch answer := m.answers[args[1]].(type) {
	case error:
		return nil, answer
	case string:
		return []byte(answer), nil
	}
	return []byte("{}"), nil
}

func TestExportInvitesItsActiveMembers(t *testing.T) {
	x, _, err := planOf(t, packed(t, "slack"), ExportOptions{})
	if err != nil {
		t.Fatal(err)
	}
	for key, u := range map[string]workspace.User{
		"V1": {Username: "robot", Email: "robot@example.org", Bot: true},
		"V2": {Username: "quiet"},
		"V3": {Username: "twin1", Email: "twin@example.org"},
		"V4": {Username: "twin2", Email: "Twin@example.org"},
		"V5": {Email: "partner@example.com"},
	} {
		u.Key = key
		x.workspace.Users[key] = &u
	}
	if err := x.planUsers(); err != nil {
		t.Fatal(err)
	}
	m := &mailer{answers: map[string]any{
		"bob": `{"skipped":"has signed in before"}`, "cy": wire.Errorf(wire.CodeRejected, "no such mailbox"),
	}}
	invitations := x.PlanInvitations()
	if err := x.Invite(t.Context(), m, invitations); err == nil {
		t.Error("a refused mail is no error")
	}
	want := []string{"ann Ann@example.org new-only", "bob bob@example.org new-only", "cy cy@example.org new-only"}
	if !slices.Equal(m.requests, want) {
		t.Errorf("the requests are %q, want %q", m.requests, want)
	}
	for _, want := range []Invitation{
		{User: "ann", Email: "Ann@example.org"},
		{User: "bob", Email: "bob@example.org", Skipped: "has signed in before"},
		{User: "cy", Email: "cy@example.org", Failed: "no such mailbox"},
		{User: "slack:U4", Email: "dee@example.org", Skipped: "is deactivated in the export"},
		{User: "quiet", Skipped: "has no address in the export"},
	} {
		if !slices.Contains(invitations, want) {
			t.Errorf("%+v lacks %+v", invitations, want)
		}
	}
}

// addressBook answers admin.ImportAddress at a feature level, and records the addresses by user.
type addressBook struct {
	level     directory.Level
	mu        sync.Mutex
	addresses map[string]string
	refusal   error
}

func (b *addressBook) Query(_ context.Context, what string, args ...string) ([]byte, error) {
	if what == admin.OwnPermissions.Name {
		return fmt.Appendf(nil, `{"feature_level":%d}`, b.level), nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.addresses[args[1]] = args[2]
	return []byte(`""`), b.refusal
}

func TestExportRecordsTheAddressesOfItsActiveMembers(t *testing.T) {
	for level, want := range map[directory.Level]map[string]string{
		directory.LevelRelease07: {},
		directory.LevelRelease08: {"ann": "Ann@example.org", "bob": "bob@example.org", "cy": "cy@example.org"},
	} {
		x, plan, err := planOf(t, packed(t, "slack"), ExportOptions{})
		if err != nil {
			t.Fatal(err)
		}
		book := &addressBook{level: level, addresses: map[string]string{}}
		err = x.sendAddresses(t.Context(), book)
		leftOut := plan.LeftOut["email addresses, which need feature level 8"]
		if err != nil || !maps.Equal(book.addresses, want) || leftOut != 3-len(want) {
			t.Errorf("level %d: recorded %v and left out %d, %v", level, book.addresses, leftOut, err)
		}
	}
}

func TestRefusedAddressStopsNoImport(t *testing.T) {
	for code, stops := range map[string]bool{wire.CodeConflict: false, wire.CodeForbidden: false, wire.CodeUnavailable: true} {
		x, _, err := planOf(t, packed(t, "slack"), ExportOptions{})
		if err != nil {
			t.Fatal(err)
		}
		book := &addressBook{level: directory.LevelRelease08, addresses: map[string]string{}, refusal: wire.Errorf(code, "no")}
		if err := x.sendAddresses(t.Context(), book); (err != nil) != stops {
			t.Errorf("%s: got %v", code, err)
		}
	}
}

func TestInvitationsStopDuringAnOutage(t *testing.T) {
	m, invitations := &mailer{answers: map[string]any{}}, make([]Invitation, 20)
	for n := range invitations {
		invitations[n] = Invitation{User: fmt.Sprint(n), Email: "a@example.org"}
		m.answers[fmt.Sprint(n)] = wire.Errorf(wire.CodeUnavailable, "the relay is down")
	}
	err := new(Export).Invite(t.Context(), m, invitations)
	if err == nil || len(m.requests) != maxFailuresInARow || invitations[19].Failed != "not tried" {
		t.Errorf("got %v after %d requests, and %+v", err, len(m.requests), invitations[19])
	}
}

package call

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// rosterTest drives a roster with its own clock.
type rosterTest struct {
	*testing.T
	*roster
	stored storedCall
	now    time.Time
	serial uint64
}

func newRosterTest(t *testing.T, adopted bool) *rosterTest {
	r := &rosterTest{T: t, stored: storedCall{seq: 7, rights: map[string]callRights{}}, now: time.Unix(1e9, 0)}
	r.roster = newRoster(r.stored, adopted, r.now)
	return r
}

// reported returns a device. Its flags are: was (in the call), old (in an earlier one), muted, speaking,
// screen and sharing.
func reported(id uint32, user string, flags ...string) peerop.GroupCallDevice {
	has := func(flag string) bool { return strings.Contains(fmt.Sprint(flags), flag) }
	d := peerop.GroupCallDevice{Sharing: has("sharing"), GroupCallParticipant: admin.GroupCallParticipant{
		ID: id, User: user, Muted: has("muted"), Speaking: has("speaking"), Screen: has("screen"),
	}}
	if has("was") {
		d.Seq = 7
	} else if has("old") {
		d.Seq = 3
	}
	return d
}

// report sends a report, and returns its refusals.
func (r *rosterTest) report(node string, devices ...peerop.GroupCallDevice) string {
	r.serial++
	r.receive(node, peerop.GroupCallReport{Serial: r.serial, Devices: devices}, r.stored.rights, r.now, reportTimeout)
	result, _ := r.describe(node, devices)
	var refusals []string
	for _, refusal := range result.Refused {
		refusals = append(refusals, fmt.Sprint(refusal.ID, " ", refusal.Error.Code, " ", refusal.Left))
	}
	return strings.Join(refusals, ", ")
}

// pass advances the clock, and reports whether the call then ends.
func (r *rosterTest) pass(d time.Duration) bool {
	r.now = r.now.Add(d)
	seats, _ := r.occupants()
	ends, _ := r.recheck(seats, r.stored, r.now)
	return ends
}

func (r *rosterTest) equal(what string, got, want any) {
	r.Helper()
	if got != want {
		r.Errorf("%s: got %q, want %q", what, fmt.Sprint(got), fmt.Sprint(want))
	}
}

func (r *rosterTest) expect(what, want string) {
	r.Helper()
	var members []string
	for _, m := range r.published.Members {
		flags := map[string]bool{"+muted": m.Muted, "+speaking": m.Speaking, "+screen": m.Screen}
		text := m.User + "@" + m.Node
		for _, flag := range []string{"+muted", "+speaking", "+screen"} {
			if flags[flag] {
				text += flag
			}
		}
		members = append(members, text)
	}
	r.equal(what, strings.Join(members, " "), want)
}

func TestRosterLimits(t *testing.T) {
	r := newRosterTest(t, false)
	var crowd []peerop.GroupCallDevice
	for id := range uint32(50) {
		crowd = append(crowd, reported(id+1, fmt.Sprint("user", id+1)))
	}
	r.equal("fifty", r.report("a", crowd...), "")
	r.equal("the 51st", r.report("b", reported(51, "late")), "51 too_many lost")
	r.equal("a participant who returns on another node", r.report("b", reported(52, "user1")), "")
	r.equal("their earlier device", r.report("a", crowd...), "1 conflict removed")
	r.equal("participants", len(r.published.Members), 50)

	r = newRosterTest(t, false)
	for id := range uint32(10) {
		r.now = r.now.Add(time.Millisecond)
		r.report(fmt.Sprint(id), reported(id+1, "ann"))
	}
	r.expect("one user's devices", "ann@6 ann@7 ann@8 ann@9")
}

func TestRosterKeepsNodesApart(t *testing.T) {
	r := newRosterTest(t, false)
	r.report("a", reported(1, "ann"))
	r.equal("another node's ID", r.report("b", reported(1, "ann", "was", "muted")), "1 unavailable lost")
	r.equal("an earlier call", r.report("b", reported(2, "bob", "old")), "2 conflict ended")
	r.report("b")
	r.expect("after b's reports", "ann@a")
	r.receive("a", peerop.GroupCallReport{Serial: 0}, nil, r.now, reportTimeout)
	r.expect("after an overtaken report", "ann@a")
	r.stored.rights["eve"] = callRights{refusal: errLeftRoom}
	r.equal("another user in an admitted seat", r.report("a", reported(1, "eve", "was")), "1 forbidden removed")
}

func TestRosterHasOneScreen(t *testing.T) {
	r := newRosterTest(t, false)
	r.report("a", reported(1, "ann"))
	r.report("b", reported(2, "bob"))
	for i, node := range []string{"c", "b", "a"} {
		r.pass(time.Millisecond)
		r.report(node, reported(uint32(3-i), []string{"cy", "bob", "ann"}[i], "screen"))
	}
	r.expect("three ask", "ann@a bob@b cy@c+screen")
	r.report("c", reported(3, "cy"))
	r.expect("the first stops", "ann@a bob@b+screen cy@c")
	r.stored.rights["bob"] = callRights{silenced: true}
	r.pass(checkInterval)
	r.expect("the second is muted", "ann@a+screen bob@b+muted cy@c")
	r.stored.rights["bob"] = callRights{}
	r.pass(checkInterval)
	r.expect("the mute ends", "ann@a+screen bob@b cy@c")
}

func TestRosterPacesSpeakers(t *testing.T) {
	r := newRosterTest(t, false)
	r.report("a", reported(1, "ann", "speaking"), reported(2, "bob"))
	r.expect("at first", "ann@a+speaking bob@a")
	r.pass(900 * time.Millisecond)
	r.report("a", reported(1, "ann"), reported(2, "bob", "speaking"))
	r.expect("within a second", "ann@a+speaking bob@a")
	r.pass(100 * time.Millisecond)
	r.expect("after a second", "ann@a bob@a+speaking")
	r.report("a", reported(1, "ann"), reported(2, "bob", "speaking", "muted"))
	r.expect("a mute does not wait", "ann@a bob@a+muted")
}

func TestRosterRemovalLasts(t *testing.T) {
	r := newRosterTest(t, false)
	r.stored.rights["bob"] = callRights{joined: 2}
	both := []peerop.GroupCallDevice{reported(1, "ann"), reported(2, "bob")}
	r.report("a", both...)
	r.stored.rights["bob"] = callRights{joined: 9} // kicked, and back in the room before the check
	r.pass(checkInterval)
	for range 2 {
		r.equal("the kicked device", r.report("a", both...), "2 forbidden removed")
	}
	r.expect("afterwards", "ann@a")
	r.stored.barred = errBarred
	r.equal("a barred call ends", r.pass(checkInterval), true)
	r.equal("its devices", r.report("a", both[0]), "1 conflict ended")
}

func TestRosterEndsWhenEmpty(t *testing.T) {
	r := newRosterTest(t, false)
	r.equal("before the first report", r.pass(time.Second), false)
	r.report("a", reported(1, "ann"))
	r.report("a")
	r.equal("after the last has left", r.pass(0), true)
	r.report("a", reported(2, "ann"))
	r.expect("a join after the end", "")

	r = newRosterTest(t, false)
	r.report("a", reported(1, "ann"))
	heard := r.now
	r.pass(4 * time.Second)
	r.expect("a slow node", "ann@a")
	r.equal("a silent node", r.pass(time.Second), false)
	r.expect("a silent node", "")
	r.equal("while its users reconnect", r.pass(14*time.Second), false)
	r.equal("if nobody returns", r.pass(time.Second), true)
	r.equal("the call's last use", r.lastUsed, heard)
}

func TestRosterIsRebuilt(t *testing.T) {
	r := newRosterTest(t, true)
	joining := []peerop.GroupCallDevice{reported(1, "ann", "was", "screen"), reported(3, "new")}
	r.equal("a join during the rebuild", r.report("a", joining...), "")
	r.report("b", reported(2, "bob", "was", "screen", "sharing"))
	r.expect("during the rebuild", "ann@a bob@b")
	r.pass(rebuildTime)
	r.report("a", joining...)
	r.expect("afterwards", "ann@a bob@b+screen new@a")
	r.report("a")
	r.report("b")
	r.equal("a third node may yet report", r.pass(time.Second), false)
	r.equal("it has not", r.pass(rejoinTime), true)
}

func TestInvalidReports(t *testing.T) {
	type devices = []peerop.GroupCallDevice
	for name, c := range map[string]struct {
		room    string
		devices devices
		code    string
	}{
		"valid":        {room.DirectID("ann", "bob"), devices{reported(1, "ann")}, ""},
		"no ID":        {"team", devices{reported(0, "ann")}, wire.CodeBadRequest},
		"one ID twice": {"team", devices{reported(1, "ann"), reported(1, "bob")}, wire.CodeBadRequest},
		"no user":      {"team", devices{reported(1, "")}, wire.CodeBadRequest},
		"system user":  {"team", devices{reported(1, "starling/erased")}, wire.CodeBadRequest},
		"too many":     {"team", make(devices, maxReported+1), wire.CodeTooMany},
		"inbox":        {room.InboxID("ann"), nil, wire.CodeBadRequest},
		"system room":  {room.ErasedRoom, nil, wire.CodeBadRequest},
	} {
		err := validateReport(room.ID{App: "demo", Room: c.room}, peerop.GroupCallReport{Devices: c.devices})
		if got := wire.Code(err); got != c.code {
			t.Errorf("%s: got %v, want the code %q", name, err, c.code)
		}
	}
}

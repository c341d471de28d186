package access_test

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/core/access"
	"github.com/starling-im/starling/internal/core/access/accessend"
	"github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/feature/push/pushtest"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/relay"
)

// An origin is a signed-in device of alice, and the key that has invited it.
type origin struct {
	*simcluster.PushWorld
	desk   simcluster.SignInDesk
	device simcluster.SignedDevice
	peer   relay.Peer
	name   string

	inviter       simcluster.SignInDesk
	recoveryCodes map[string]string // by user
}

func newOrigin(w *simcluster.PushWorld, key edge.Key) origin {
	desk := w.SignInDesk(0)
	inviter := desk
	inviter.API = w.Backend(key, simcluster.Server, 0)
	device := desk.Redeems(inviter.InvitationByBackend("alice", 0))
	peer := relay.Peer{App: "demo", User: "alice", SignIn: device.ID(), Signer: directory.Fingerprint(key.Secret)}
	return origin{w, desk, device, peer, key.ID, inviter, map[string]string{}}
}

func mustCall[A, R any](w *simcluster.PushWorld, p relay.Peer, op admin.Op[A, R], args A) R {
	w.T.Helper()
	result, err := simcluster.PushCall(w, p, op, args)
	ok(w.T, err)
	return result
}

func (o origin) status(path, token, body string) int {
	r, err := http.NewRequest(http.MethodPost, o.desk.API.URL+path, strings.NewReader(body))
	ok(o.T, err)
	r.Header = http.Header{"Authorization": {"Bearer " + token}, "Content-Type": {"application/json"}}
	response, err := o.desk.API.HTTP.Do(r)
	ok(o.T, err)
	ok(o.T, response.Body.Close())
	return response.StatusCode
}

// credentials creates something of each column of the table, and returns whether it still works.
var credentials = map[accessend.Kind]func(origin, accessend.Way) (works func() bool){
	accessend.Sessions: func(o origin, _ accessend.Way) func() bool {
		return func() bool {
			return o.status("/starling.api.v1.MessageService/ListMessages", o.device.Token, `{"room":"ops"}`) == http.StatusOK
		}
	},
	accessend.PushDevices: func(o origin, way accessend.Way) func() bool {
		phone, p := o.Providers.NewDevice(provider.FCM), o.peer
		if way != accessend.SignOut { // otherwise it ends with the sign-in, whatever the way
			p.SignIn = ""
		}
		mustCall(o.PushWorld, p, admin.RegisterPush, admin.RegisterPushArgs{Device: o.name, Registration: pushtest.Registration(phone)})
		return func() bool {
			before := len(o.Providers.Received(phone))
			o.Tell("dora", "alice", "hello")
			time.Sleep(time.Minute)
			return len(o.Providers.Received(phone)) > before
		}
	},
	accessend.EncryptionDevices: func(o origin, _ accessend.Way) func() bool {
		key := sha256.Sum256([]byte(o.name))
		sum := sha256.Sum256(key[:])
		id := base64.RawURLEncoding.EncodeToString(sum[:16])
		mustCall(o.PushWorld, o.peer, admin.E2EERegister, admin.E2EERegisterArgs{Device: admin.E2EERegistration{ID: id, Key: key[:], Certificate: make([]byte, 64)}})
		return func() bool {
			list := mustCall(o.PushWorld, simcluster.PushBackend, admin.E2EEDevices, admin.E2EEDevicesArgs{User: "alice"})
			return slices.ContainsFunc(list.Devices, func(d admin.E2EEDevice) bool { return d.ID == id })
		}
	},
	accessend.Invitations: func(o origin, _ accessend.Way) func() bool {
		code := sponsors(o.desk, "200", "invite", o.device, "Bo").Code
		return func() bool { // the same nonce makes it repeatable
			return o.status("/v1/sign-in/redeem", "none", fmt.Sprintf(`{"secret":%q,"nonce":"0123456789abcdef"}`, code)) == http.StatusOK
		}
	},
	accessend.Webhooks: func(o origin, _ accessend.Way) func() bool {
		hook := mustCall(o.PushWorld, o.peer, admin.CreateIncomingWebhook, admin.CreateIncomingWebhookArgs{Room: "ops", Name: o.name})
		return func() bool { return o.status(hook.Path, "none", anAlert) == http.StatusOK }
	},
	accessend.AdminRole: func(o origin, way accessend.Way) func() bool {
		user, backend := "alice", simcluster.PushBackend
		if backend.Signer = o.peer.Signer; way == accessend.LeakedKey { // a user has the role from only one key
			user = "named-by-" + o.name
		}
		mustCall(o.PushWorld, backend, admin.AddAdministrator, admin.AdministratorArgs{App: "demo", User: user})
		return func() bool {
			_, err := simcluster.PushCall(o.PushWorld, relay.Peer{App: "demo", User: user}, admin.TeamUsers, admin.ListUsersArgs{})
			return err == nil
		}
	},
	accessend.RecoveryCodes: func(o origin, way accessend.Way) func() bool {
		user, device := "alice", o.device
		if way == accessend.LeakedKey { // a user has only one code
			user = "invited-by-" + o.name
			device = o.desk.Redeems(o.inviter.InvitationByBackend(user, 0))
		}
		if o.recoveryCodes[user] == "" {
			o.recoveryCodes[user] = makeRecoveryCode(o.desk, device)
		}
		body := fmt.Sprintf(`{"secret":%q,"nonce":"0123456789abcdef"}`, o.recoveryCodes[user])
		return func() bool { return o.status("/v1/sign-in/recover", "none", body) == http.StatusOK }
	},
	accessend.EmailAddress: func(o origin, way accessend.Way) func() bool {
		user, s := "alice", o.First().Parts.Email
		if way == accessend.LeakedKey { // a user has only one address
			user = "mailed-by-" + o.name
		}
		o.SetUpEmail("demo")
		stamp := access.Stamp{Signers: []string{o.peer.Signer}}
		ok(o.T, s.Verify(o.T.Context(), "demo", user, user+"@example.com", stamp))
		return func() bool {
			owner, err := s.Owner(o.T.Context(), "demo", user+"@example.com")
			ok(o.T, err)
			return owner == user
		}
	},
	accessend.Ownership: func(o origin, _ accessend.Way) func() bool {
		return func() bool { return roleIn(o.PushWorld, "ops", "bob") != "owner" }
	},
}

func roleIn(w *simcluster.PushWorld, room, user string) string {
	return mustCall(w, relay.Peer{App: "demo", User: user}, admin.ShowRoom, admin.ShowRoomArgs{Room: room}).Self.Role
}

func suspend(w *simcluster.PushWorld, user string, undo bool) admin.Suspension {
	return simcluster.OperateFirst(w.World, admin.SuspendUser, admin.SuspendUserArgs{App: "demo", User: user, Undo: undo})
}

// endings ends alice's access in each way of the table.
var endings = map[accessend.Way]func(origin){
	accessend.SignOut: func(o origin) { o.desk.Asks("204", "end", o.device.Secret) },
	accessend.Disconnect: func(o origin) {
		mustCall(o.PushWorld, simcluster.PushBackend, admin.DisconnectUser, admin.ConnectionsArgs{User: "alice"})
	},
	accessend.Transfer: func(o origin) {
		sso := &ssoWorld{World: o.World}
		sso.configure("demo", admin.SSOSettings{UserClaim: "email"})
		sso.bind("alice", "2")
	},
	accessend.Suspension: func(o origin) { suspend(o.PushWorld, "alice", false) },
	accessend.LeakedKey: func(o origin) {
		simcluster.OperateFirst(o.World, admin.DeleteAppKey, admin.DeleteAppKeyArgs{ID: "leak", App: "demo", Key: o.name, Leaked: true})
	},
	accessend.Erasure: func(o origin) { simcluster.EraseUser(o.T, simcluster.Operating{World: o.World}, "alice") },
}

// withLeaver runs a test in which alice owns the room ops. Of its other members, the suspended carl came first.
func withLeaver(t *testing.T, test func(*testing.T, *simcluster.PushWorld)) {
	prepare := func(w *simcluster.PushWorld) {
		idp := &oidcProvider{now: time.Now, accounts: map[string]oidcClaims{}, grants: map[string]url.Values{}}
		w.Before = func(n *simcluster.NodeSetup) {
			n.Env.Transport = simcluster.Tripper(func(r *http.Request) (*http.Response, error) {
				if strings.Contains(r.URL.Path, "openid-configuration") {
					return idp.RoundTrip(r)
				}
				return w.Providers.RoundTrip(r)
			})
		}
	}
	simcluster.InPushWorld(t, []string{"fra"}, prepare, func(t *testing.T, w *simcluster.PushWorld) {
		w.SignInDesk(0)
		w.ConsoleOperate("apps.set", "team", "demo", "user_invites=yes", "e2ee=yes")
		w.As("alice", client.Message{Room: "ops", Kind: client.KindCreate, Access: client.AccessMembers})
		w.As("carl", client.Message{Room: "ops", Kind: client.KindJoin})
		w.As("bob", client.Message{Room: "ops", Kind: client.KindJoin})
		suspend(w, "carl", false)
		test(t, w)
	})
}

func TestEachWayOfEndingAccessFollowsTheTable(t *testing.T) {
	for _, way := range accessend.Ways {
		t.Run(string(way), func(t *testing.T) {
			withLeaver(t, func(t *testing.T, w *simcluster.PushWorld) {
				named, other := newOrigin(w, w.AddKey("demo", "second")), newOrigin(w, w.Key)
				other.recoveryCodes = named.recoveryCodes
				probes := map[accessend.Kind][2]func() bool{}
				for _, kind := range accessend.Kinds {
					if credentials[kind] == nil || endings[way] == nil {
						t.Fatalf("the test cannot check what %s does to %s", way, kind)
					}
					probes[kind] = [2]func() bool{credentials[kind](named, way), credentials[kind](other, way)}
				}
				endings[way](named)
				time.Sleep(3 * time.Second)
				works := map[accessend.Effect][2]bool{
					accessend.Kept: {true, true}, accessend.EndedForDevice: {false, true}, accessend.EndedForKey: {false, true},
				}
				check := func(when string) {
					for _, kind := range accessend.Kinds {
						if got := [2]bool{probes[kind][0](), probes[kind][1]()}; got != works[way.Effect(kind)] {
							t.Errorf("%s, the %s of the named and another device work: %v; the table says %q", when, kind, got, way.Effect(kind))
						}
					}
				}
				check("afterwards")
				if way == accessend.Suspension {
					suspend(w, "alice", true)
					works[accessend.Paused] = works[accessend.Kept]
					check("once it is lifted")
				}
			})
		})
	}
}

func TestLeaversRoomsAreReported(t *testing.T) {
	for _, way := range []accessend.Way{accessend.Suspension, accessend.Erasure} {
		t.Run(string(way), func(t *testing.T) {
			withLeaver(t, func(t *testing.T, w *simcluster.PushWorld) {
				w.As("alice", client.Message{Room: "ops", Kind: client.KindSet, Content: "Operations", Detail: &client.Detail{Key: "title"}})
				for name, access := range map[string]client.Access{"news": client.AccessChannel, "shared": client.AccessMembers} {
					w.As("alice", client.Message{Room: name, Kind: client.KindCreate, Access: access})
					w.As("bob", client.Message{Room: name, Kind: client.KindJoin})
				}
				w.As("alice", client.Message{Room: "shared", Kind: client.KindAppoint, Detail: &client.Detail{Subject: "bob", Role: client.RoleOwner}})
				w.As("alice", client.Message{Room: "alone", Kind: client.KindCreate, Access: client.AccessGroup})
				var owners admin.RoomOwners
				if way == accessend.Suspension {
					owners = *suspend(w, "alice", false).Owners
				} else {
					report, err := erase.User(t.Context(), simcluster.Operating{World: w.World}, "demo", "alice")
					if owners = report.Owners; err != nil || fmt.Sprint(report.Untitled) != "[ops]" {
						t.Errorf("the rooms without a title are %v, %v", report.Untitled, err)
					}
				}
				if got := fmt.Sprint(owners.Appointed, owners.Ownerless, owners.Incomplete); got != "[{ops bob}] [news] false" {
					t.Errorf("the result is %s", got)
				}
			})
		})
	}
}

func TestRoomGetsAnActiveOwnerWhenItsNewOwnerLeaves(t *testing.T) {
	withLeaver(t, func(t *testing.T, w *simcluster.PushWorld) {
		for _, user := range []string{"slack:U1", "dora"} {
			w.As(user, client.Message{Room: "ops", Kind: client.KindJoin})
		}
		suspend(w, "alice", false)
		w.As("bob", client.Message{Room: "ops", Kind: client.KindLeave})
		time.Sleep(3 * time.Minute)
		if role := roleIn(w, "ops", "dora"); role != "owner" {
			t.Errorf("the only active member has the role %s", role)
		}
	})
}

func TestSuspensionHandsOverRoomsOfASite(t *testing.T) {
	simcluster.WithHomesWorld(t, nil, func(t *testing.T, w *simcluster.HomesWorld) {
		d, ann := w.SignInDesk(simcluster.ViaCloud), w.DialForTest("ann", simcluster.ViaBox)
		newWebhook(t, ann, "plant/alarms")
		d.Calls("200", "", "AddMember", `{"room":"plant/alarms","user":"bob"}`)
		simcluster.CloseAll(ann)
		suspend := func() string {
			args := admin.SuspendUserArgs{App: "demo", User: "ann", HandOver: true}
			result, err := simcluster.OperateOn(w.World, d.Node, admin.SuspendUser, args)
			ok(t, err)
			return fmt.Sprint(result.Owners.Appointed, result.Owners.Incomplete)
		}
		w.CutSite("plant")
		time.Sleep(30 * time.Second)
		if got := suspend(); got != "[] true" {
			t.Errorf("while the site is offline, the result is %s", got)
		}
		time.Sleep(time.Minute)
		w.Net.Heal()
		time.Sleep(3 * time.Minute)
		if got := suspend(); got != "[{plant/alarms bob}] false" {
			t.Errorf("afterwards, the result is %s", got)
		}
		if texts := simcluster.Texts(t, w.DialForTest("bob", simcluster.ViaBox), "plant/alarms"); strings.Count(texts, "has stopped") != 1 {
			t.Errorf("the room has %q, want one notice", texts)
		}
	})
}

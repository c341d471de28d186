package access

import (
	"encoding/json"
	"errors"
	"testing"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/internal/core/access/accessend"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

var (
	errNotReady = errors.New("not ready")
	leakedKey   = []directory.DeletedKey{{ID: "old", Fingerprint: "invited", Leaked: true}}
)

func pendingAt(at int64) peerop.SessionRevocation {
	return peerop.SessionRevocation{Expelled: directory.Expel("demo", "alice", at, now)}
}

// ofKind returns a credential of alice, who was last signed out at the time 10.
func ofKind(kind accessend.Kind) Credential {
	return Credential{
		Kind: kind, App: "demo", AppID: "first", User: "alice", Actor: "actor", ID: "one", SignIn: "phone",
		Stamp: Stamp{Seen: 10, Signers: []string{"other", "invited"}},
	}
}

// Each case changes one fact, so that only one clause can refuse.
var clauses = map[string]struct {
	change func(*world)
	// want has a letter of results for each column of the table.
	want string
}{
	"nothing":                {func(*world) {}, "........."},
	"removal":                {func(w *world) { w.remove(ofKind("")) }, "xxxxxxxxx"},
	"sign-out of its actor":  {func(w *world) { w.log.signedOut["actor"] = 1 }, "xxxxxxxxx"},
	"sign-out of its device": {func(w *world) { w.remove(Credential{User: "alice", ID: "phone"}) }, "rrrr....."},
	"leaked key":             {func(w *world) { w.app.DeletedKeys = leakedKey }, "ee.ee.eee"},
	"leaked operator key":    {func(w *world) { w.system.DeletedKeys = leakedKey }, "ee.ee.eee"},
	"stolen site":            {func(w *world) { w.salt = "new" }, "e.eeeeeee"},
	"later app":              {func(w *world) { w.app.ID = "second" }, "rrrrrrrrr"},
	"stored revocation":      {func(w *world) { w.log.revoked["alice"] = 11 }, "r.rrr.rrr"},
	"revocation not stored":  {func(w *world) { w.pending.list = append(w.pending.list, pendingAt(11)) }, "r.rrr.rrr"},
	"expired revocation":     {func(w *world) { w.log.disconnected = map[string]int64{"alice": 11} }, "..rrr.rrr"},
	"lifted suspension":      {func(w *world) { w.log.signedOut["alice"] = 11 }, "..rrr.r.."},
	"unfinished ending":      {func(w *world) { w.unfinished = map[string]int64{"alice": 11} }, "..rrr.r.."},
	"earlier revocation":     {func(w *world) { w.log.revoked["alice"] = 10 }, "........."},
	"suspension":             {func(w *world) { w.log.suspended["alice"] = true }, "sssssssss"},
	"log not received":       {func(w *world) { w.log.notReady = errNotReady }, "?????????"},
}

var results = map[byte]error{
	'.': nil, 'x': ErrRemoved, 'e': ErrExposed, 'r': ErrRevoked, 's': ErrSuspended, '?': errNotReady,
}

func TestEachClauseEndsTheKindsOfTheTable(t *testing.T) {
	for name, clause := range clauses {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			clause.change(w)
			w.publish()
			for i, kind := range accessend.Kinds {
				err, result := w.Check(ofKind(kind)), clause.want[i]
				w.expect(string(kind), err, results[result])
				if final := result == 'x' || result == 'e' || result == 'r'; Ended(err) != final {
					t.Errorf("%s: Ended(%v) = %t", kind, err, !final)
				}
			}
		})
	}
}

func TestUnknownKindIsRefusedButNotDeleted(t *testing.T) {
	if err := newWorld(t).Check(ofKind("codes")); wire.Code(err) != wire.CodeInternal || Ended(err) {
		t.Errorf("got %v", err)
	}
}

func TestEmptyFieldsMatchNothing(t *testing.T) {
	w := newWorld(t)
	w.remove(Credential{User: "alice"})
	w.log.signedOut[""] = 1
	w.expect("no ID, device or app ID", w.Check(Credential{Kind: accessend.Invitations, App: "demo", User: "alice"}), nil)
	w.expect("of the backend", w.Check(Credential{Kind: accessend.Webhooks, App: "demo"}), nil)
}

func TestNewStampOutlastsEarlierEndings(t *testing.T) {
	w := newWorld(t)
	w.salt, w.log.signedOut["alice"] = "new", 20
	w.publish()
	stamp, err := w.StampFor(t.Context(), relay.Peer{App: "demo", User: "alice", Signer: "token", SignIn: "phone"})
	stored, _ := json.Marshal(stamp)
	if want := `{"seen":20,"signers":["token","inviter"],"salt":"new"}`; string(stored) != want || err != nil {
		t.Errorf("the stamp is stored as %s, %v; want %s", stored, err, want)
	}
	c := Credential{Kind: accessend.Webhooks, App: "demo", User: "alice", Stamp: stamp}
	w.expect("after the theft", w.Check(c), nil)
	w.salt = ""
	w.publish()
	w.expect("in a restored cluster", w.Check(c), nil)
}

func TestConfirmReadsTheSignIn(t *testing.T) {
	w := newWorld(t)
	session, phone := ofKind(accessend.Sessions), ofKind(accessend.PushDevices)
	w.signIns.idle = true
	w.expect("the session of an idle device", w.Confirm(session), nil)
	w.expect("an idle push device", w.Confirm(phone), ErrRevoked)
	w.signIns.idle, w.signIns.err = false, ErrUnconfirmed
	w.expect("an unconfirmed push device", w.Confirm(phone), ErrUnconfirmed)
	w.log.suspended["alice"] = true
	w.expect("suspended and unconfirmed", w.Confirm(phone), ErrSuspended)
	w.signIns.err = nil
	w.expect("suspended", w.Confirm(session), ErrSuspended)
	w.signIns.ended = true
	w.expect("suspended and signed out", w.Confirm(session), ErrRevoked)
	w.expect("no sign-in", w.Confirm(Credential{Kind: accessend.Sessions, App: "demo", User: "bob"}), nil)
	w.signIns.err = errNotReady
	w.expect("unreachable", w.Confirm(session), errNotReady)
	w.remove(session)
	w.expect("unreachable and removed", w.Confirm(session), ErrRemoved)
}

func TestSuspensionSparesTheBackend(t *testing.T) {
	w := newWorld(t)
	w.log.suspended["alice"], w.log.notReady = true, errNotReady
	w.expect("a suspended user", w.CheckUser("demo", "alice"), ErrSuspended)
	w.expect("another user", w.CheckUser("demo", "bob"), errNotReady)
	w.log.notReady = nil
	w.expect("a user's token", w.Check(w.TokenOf(relay.Peer{App: "demo", User: "alice"})), ErrSuspended)
	w.expect("a backend's", w.Check(w.TokenOf(relay.Peer{App: "demo", User: "alice", ActAs: true})), nil)
}

func TestTokenNeedsWhatAdmittedIt(t *testing.T) {
	w := newWorld(t)
	w.app.Issuers = []directory.Issuer{{URL: "https://a.example", KeySet: "https://a.example/keys"}}
	w.app.Keys[0].Scopes = []string{"read"}
	w.system.Keys = []directory.Key{{ID: "operator", Secret: secret, Scopes: []string{"read"}}}
	w.sites = []directory.Site{{Name: "plant", Apps: []string{"demo"}, Limited: true, Secret: secret, Groups: 1, Added: 1}}
	w.publish()
	ofSite := directory.Fingerprint(w.cfg.Cluster.State().SiteKeys("demo")[0].Secret)
	check := func(app string, token Token) error {
		return w.Check(Credential{Kind: accessend.Sessions, App: app, User: "alice", Token: token})
	}
	for name, c := range map[string]struct {
		token Token
		want  error
	}{
		"key kept":           {Token{Signer: signer, Needs: grant.Read}, nil},
		"key replaced":       {Token{Signer: "other"}, ErrRevoked},
		"scope lost":         {Token{Signer: signer, Needs: grant.Send}, ErrRevoked},
		"act_as lost":        {Token{Signer: signer, Backend: true}, ErrRevoked},
		"key of a site":      {Token{Signer: ofSite}, nil},
		"backend of a site":  {Token{Signer: ofSite, Backend: true}, ErrRevoked},
		"guests off":         {Token{Guest: true}, ErrRevoked},
		"issuer kept":        {Token{Issuers: IssuerFingerprints(w.app)}, nil},
		"issuer deleted":     {Token{Issuers: append(IssuerFingerprints(w.app), "other")}, ErrRevoked},
		"key set of another": {Token{IssuerKey: "set ES256 hash kid"}, ErrRevoked},
	} {
		w.expect(name, check("demo", c.token), c.want)
	}
	w.expect("an operator", check(directory.SystemApp, Token{Signer: signer, Backend: true}), nil)
	w.app.Guests = true
	w.publish()
	w.expect("guests on", check("demo", Token{Guest: true}), nil)
}

func TestBotsIDReachesNoPhoneOrMailbox(t *testing.T) {
	w := newWorld(t)
	for kind, want := range map[accessend.Kind]error{
		accessend.PushDevices: ErrSuspended, accessend.EmailAddress: ErrSuspended, accessend.Sessions: nil,
	} {
		w.expect(string(kind), w.Check(Credential{Kind: kind, App: "demo", User: "helper"}), want)
	}
}

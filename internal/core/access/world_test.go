package access

import (
	"context"
	"encoding/json"
	"slices"
	"testing"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/core/access/accessend"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/revocations/entry"
)

// now is the time of all tests, in Unix milliseconds.
const now = 1000

// fakeLog is a revocation log of the app demo.
type fakeLog struct {
	Revocations
	revoked, signedOut map[string]int64
	disconnected       map[string]int64
	suspended          map[string]bool
	removed            []entry.ID
	notReady           error
}

func (l *fakeLog) Ready(string) error                      { return l.notReady }
func (l *fakeLog) RevokedAt(_, user string, _ int64) int64 { return l.revoked[user] }
func (l *fakeLog) DisconnectedAt(_, user string) int64     { return l.disconnected[user] }
func (l *fakeLog) SignedOutAt(_, user string) int64 {
	return max(l.signedOut[user], l.disconnected[user])
}
func (l *fakeLog) Suspended(_, user string) bool { return l.suspended[user] }
func (l *fakeLog) BeingErased(_, _ string) bool  { return false }
func (l *fakeLog) SignedOut(_, user, id string) bool {
	return slices.Contains(l.removed, entry.DeviceID(user, id))
}

// fakeSignIns gives the same answers for every device.
type fakeSignIns struct {
	SignIns
	ended, idle bool
	err         error
}

func (f *fakeSignIns) SignedIn(_, _, _ string) (bool, error)  { return !f.ended && f.err == nil, f.err }
func (f *fakeSignIns) MayNotify(_, _, _ string) (bool, error) { return !f.ended && !f.idle, f.err }
func (f *fakeSignIns) Signer(context.Context, string, string, string) (string, error) {
	return "inviter", f.err
}

// A world is a Service with the facts that it reads. Call publish after changing app, system, salt or sites.
// fakeBots has the bot "helper".
type fakeBots struct{}

func (fakeBots) Has(_, name string) bool      { return name == "helper" }
func (fakeBots) Reserves(_, name string) bool { return name == "helper" }
func (fakeBots) Current(string) bool          { return true }

type world struct {
	*Service
	t           *testing.T
	log         fakeLog
	signIns     fakeSignIns
	unfinished  map[string]int64
	app, system directory.App
	salt        string
	sites       []directory.Site
}

var (
	secret = []byte("a secret of at least thirty-two bytes")
	signer = directory.Fingerprint(secret)
)

func newWorld(t *testing.T) *world {
	w := &world{t: t, log: fakeLog{revoked: map[string]int64{}, signedOut: map[string]int64{}, suspended: map[string]bool{}}}
	w.app = directory.App{Name: "demo", ID: "first", Homes: []string{"fra"}, Keys: []directory.Key{{ID: "k", Secret: secret}}}
	w.system = directory.App{Name: directory.SystemApp, Homes: []string{"fra"}}
	node := cluster.New(cluster.Config{Now: func() time.Time { return time.UnixMilli(now) }})
	w.Service = &Service{cfg: Config{Cluster: node, Revocations: &w.log}, steps: map[cell][]Step{}}
	w.RegisterSources(Sources{SignIns: &w.signIns, Bots: fakeBots{}})
	w.Register(Column{Kind: accessend.Invitations, Unfinished: func(_, user string) int64 { return w.unfinished[user] }})
	w.Register(Column{Kind: accessend.PushDevices, Undated: true, Unsalted: true})
	w.publish()
	return w
}

// publish gives the node a directory with the world's facts. A snapshot can state them without their history.
func (w *world) publish() {
	w.t.Helper()
	snapshot, err := json.Marshal(map[string]any{
		"v": 8, "version": 1, "level": directory.MaxLevel, "apps": []directory.App{w.app, w.system}, "sites": w.sites,
		"nodes":  []directory.Node{{ID: "fra-1", Region: "fra", Addr: "a:1"}},
		"groups": []directory.Group{{ID: 1, Region: "fra", Voters: []string{"fra-1"}}},
		"homes":  map[string]any{"demo": map[string]string{"sign_in_salt": w.salt}},
	})
	if err != nil {
		w.t.Fatal(err)
	}
	state, err := directory.Restore(snapshot, geo.Rank)
	if err != nil {
		w.t.Fatal(err)
	}
	w.cfg.Cluster.SetCopy(cluster.Copy{State: state})
}

func (w *world) remove(c Credential) {
	w.log.removed = append(w.log.removed, Removal(c, time.Time{}, time.Time{}).ID)
}

func (w *world) expect(what string, got, want error) {
	w.t.Helper()
	if got != want {
		w.t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

package sites_test

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/mesh"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// enrollAtBox sends a new machine's request for a region to the site's node. trusts is the site to
// which the machine is willing to show its token.
func (w *trustWorld) enrollAtBox(token, region, trusts string) (e admin.Enrolled, _ error) {
	key, err := identity.NewKey()
	ok(w.T, err)
	csr, err := identity.SigningRequest(key, "")
	ok(w.T, err)
	request, err := json.Marshal(admin.Enrollment{V: 1, Token: token, CSR: csr, Region: region, Addr: "10.0.1.9:7400"})
	ok(w.T, err)
	conn := w.Net.Conn("10.0.1.9:7399")
	defer conn.Close()
	answer, err := mesh.Enroll(w.T.Context(), mesh.Question{Addr: w.Peers[1].Addr, Cluster: "sim", Pin: w.Root.Pin(), Region: trusts, Request: request, Conn: conn})
	if err == nil {
		err = json.Unmarshal(answer, &e)
	}
	return e, err
}

// operates reports whether a node accepts a key's token as an operator's.
func (w *trustWorld) operates(key edge.Key, node int) bool {
	token, err := edge.Mint(key, edge.Claims{User: "op", Role: edge.Operator, Expires: time.Now().Add(time.Hour)})
	ok(w.T, err)
	api := w.Backend(key, simcluster.Server, node)
	defer api.HTTP.CloseIdleConnections()
	r, err := http.NewRequest(http.MethodPost, api.URL+"/"+string(simcluster.APISchema()["ListNodes"].Parent().FullName())+"/ListNodes", strings.NewReader("{}"))
	ok(w.T, err)
	r.Header = http.Header{"Authorization": {"Bearer " + token}, "Content-Type": {"application/json"}}
	response, err := api.HTTP.Do(r)
	ok(w.T, err)
	defer response.Body.Close()
	return response.StatusCode == http.StatusOK
}

func TestSiteVouchesOnlyForItselfUntilLockedOut(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := startTrustWorld(t)
		defer w.StopAll()
		system, _ := w.box.Directory().App(directory.SystemApp)
		local := edge.Key{App: system.Name, ID: system.Keys[0].ID, Secret: system.Keys[0].Secret}
		if !w.operates(local, 1) || w.operates(local, 0) || w.operates(w.Key, 0) {
			t.Error("the keys on the box must make an operator there, and only there")
		}
		_, err := simcluster.OperateOn(w.World, w.box.ID(), admin.Groups, admin.GroupsArgs{})
		if err != nil || !strings.Contains(simcluster.Scrape(w.cloud), `starling_site_requests_refused_total{site="plant"} 0`) {
			t.Errorf("a command on the box has failed, or has caused a refusal in the cloud: %v", err)
		}
		token := func(region string) string {
			info, err := simcluster.OperateOn(w.World, "fra-1", admin.CreateJoinToken, admin.CreateJoinTokenArgs{ID: region, Region: region, Seconds: 3600, Many: true})
			ok(t, err)
			return info.Token
		}
		forCloud, forSite := token("fra"), token("plant")
		if _, err := w.enrollAtBox(forCloud, "fra", "fra"); !errors.Is(err, mesh.ErrOtherRegion) {
			t.Errorf("a machine showed the box its token for the cloud: %v", err)
		}
		if e, err := w.enrollAtBox(forCloud, "fra", "plant"); e.Code != wire.CodeForbidden {
			t.Errorf("enrolling an ordinary node through the box: %s %s, %v", e.Code, e.Message, err)
		}
		second, err := w.enrollAtBox(forSite, "plant", "plant")
		chain, _ := identity.ParseChain([]byte(second.Chain))
		if len(chain) == 0 {
			t.Fatalf("enrolling a second box through the first: %s, %v", second.Message, err)
		}
		if name, _ := identity.OfChain(chain, "sim"); !name.Site || strings.Contains(string(second.Copy), `"bank"`) {
			t.Errorf("the second box is %+v, and got the directory %s", name, second.Copy)
		}
		ok(t, w.box.Commit(t.Context(), messageTo(room.ID{App: "demo", Room: "lobby"}, "before")))

		_, err = simcluster.OperateOn(w.World, "fra-1", admin.RemoveSite, admin.RemoveSiteArgs{Site: "plant", Stolen: true})
		ok(t, err)
		for range 2 { // before and after a restart of the cloud
			time.Sleep(5 * time.Second)
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			if _, err := w.box.OpenStream(ctx, "fra-1", mesh.StreamRelay); !errors.Is(err, mesh.ErrNoLink) {
				t.Errorf("the stolen box has a link: %v", err)
			}
			cancel()
			if e, _ := w.enrollAtBox(forSite, "plant", "plant"); e.Chain != "" || !w.First().Directory().IsRevoked(second.Node) {
				t.Errorf("the stolen site still has the node %q, or admits %q", second.Node, e.Node)
			}
			w.Stop("fra-1")
			w.Start("fra-1")
		}
	})
}

// Two sites of one app reach each other's rooms through the cloud, and check each other.
func TestSitesShareOnlyTheirCommonApps(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := startTrustWorld(t)
		defer w.StopAll()
		mill := w.AddSite("mill", 1, "bank", "demo")[0]
		w.Net.Cut([]string{w.Host(mill)}, []string{w.Host(w.box.ID())})
		time.Sleep(15 * time.Second)
		floor := room.ID{App: "demo", Room: "mill/floor"}
		ok(t, w.box.Commit(t.Context(), messageTo(floor, "hello")))
		if got := w.box.ContentsOf(t, floor); len(got) != 1 {
			t.Errorf("the other site's room has %q", got)
		}
		read := &wire.Frame{Body: &wire.Frame_History{History: &wire.History{App: "bank", Room: "vault"}}}
		s, err := w.box.OpenStream(t.Context(), mill, mesh.StreamRelay)
		ok(t, err)
		defer s.Close()
		_, err = s.Write(wire.AppendMessage(nil, read))
		ok(t, err)
		if answer, err := wire.NewReader(s, wire.NodeFrame).Frame(); answer.GetError().GetCode() != wire.CodeForbidden {
			t.Errorf("reading the bank's room through the other site: %v, %v", answer, err)
		}
		if regions := strings.Join(w.cloud.MayCarry("demo", "lobby", w.cloudGroup), " "); regions != "fra" {
			t.Errorf("the cloud would subscribe to its own room through %s", regions)
		}
	})
}

// Requests about the site's own app pass the gate, so their handlers must survive meaningless arguments.
func TestSiteSendsNonsenseAboutItsOwnApp(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := startTrustWorld(t)
		defer w.StopAll()
		own, served := targetRoom{room.ID{App: "demo", Room: "lobby"}, w.cloudGroup}, 0
		ok(t, w.box.Commit(t.Context(), messageTo(own.ID, "x")))
		try := func(what string, f *wire.Frame) {
			if _, err := w.box.AskPeer(t.Context(), "fra-1", f, false); err != nil && strings.Contains(err.Error(), "panic") {
				t.Errorf("%s: %v", what, err)
			} else if !untrusted(err) {
				served++
			}
		}
		eachBody(new(wire.Frame), func(name string, f *wire.Frame, body any) {
			own.aim("", reflect.ValueOf(body).Elem())
			try(name, f)
			time.Sleep(time.Second) // a malformed frame ends the session
		})
		for _, spec := range admin.Specs() {
			if spec.Permission.Node != admin.ReachNone {
				q, err := w.cloud.Request(spec.Name, func(args any) { own.aim("", reflect.ValueOf(args).Elem()) })
				ok(t, err)
				try(spec.Name, simcluster.QueryFrame(q))
			}
		}
		if served < 50 { // so the same requests about another app are refused because of the app
			t.Errorf("only %d requests passed the gate", served)
		}
		ok(t, w.cloud.Commit(t.Context(), messageTo(bankVault, "more")))
	})
}

package access_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// sendOnce returns the error of a send, which an SDK would hide by retrying.
func sendOnce(a *simcluster.Asker, room string) *wire.Error {
	return a.Ask(&wire.Frame{Body: &wire.Frame_Publish{Publish: &wire.Publish{
		Room: room, Kind: wire.Kind_KIND_MESSAGE, Content: "hello", ClientMsgId: rand.Text(), Attempt: uint32(a.ID),
	}}}).GetError()
}

func TestOneReaderLeavesEgressToOthers(t *testing.T) {
	simcluster.InProduction(t, []string{"fra", "fra"}, func(t *testing.T, w *simcluster.FunctionWorld) {
		reader, bob, elsewhere := w.RawAs(simcluster.ReneID), w.RawAs("bob"), w.User(simcluster.ReneID, 1)
		seq := w.Post(elsewhere, client.Message{Room: "lobby", Content: strings.Repeat("x", 4000)})
		follow, err := elsewhere.Follow(t.Context(), "lobby", seq)
		ok(t, err)
		w.SetProfileSetting("egress=10000")
		time.Sleep(3 * time.Second)
		read := func(a *simcluster.Asker) *wire.Error {
			return a.Ask(&wire.Frame{Body: &wire.Frame_History{History: &wire.History{Room: "lobby"}}}).GetError()
		}
		for range 30 {
			_ = read(reader)
		}
		time.Sleep(3 * time.Second)
		if e := read(reader); e.GetQuota() != relay.QuotaEgress || !e.GetRetryable() {
			t.Errorf("the heavy reader gets %v", e)
		}
		if sent, got := sendOnce(bob, "lobby"), read(bob); sent != nil || got != nil {
			t.Fatalf("another user's send: %v; read: %v", sent, got)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		start := time.Now()
		if e, err := follow.Next(ctx); err != nil || e.Seq != seq+1 || time.Since(start) < time.Second {
			t.Errorf("the heavy reader's subscription must pause and lose nothing: event %d after %v, %v", e.Seq, time.Since(start), err)
		}
	})
}

func TestOneSenderLeavesSendsToOthers(t *testing.T) {
	simcluster.InProduction(t, []string{"fra"}, func(t *testing.T, w *simcluster.FunctionWorld) {
		w.SetProfileSetting("sends=8")
		heavy, bob := w.RawAs(simcluster.ReneID), w.RawAs("bob")
		for second := range 6 {
			admitted := 0
			for range 15 {
				if sendOnce(heavy, "lobby") == nil {
					admitted++
				}
			}
			if e := sendOnce(bob, "lobby"); second >= 2 && (e != nil || admitted < 2) {
				t.Errorf("second %d: the heavy sender has %d sends, and another user gets %v", second, admitted, e)
			}
			time.Sleep(900 * time.Millisecond)
		}
	})
}

func TestBeforeSendOutlastsTheQuota(t *testing.T) {
	simcluster.InProduction(t, []string{"fra"}, func(t *testing.T, w *simcluster.FunctionWorld) {
		w.SetProfileSetting("function_calls=8")
		w.Deploy("check", `export const beforeSend = (m) => ({ action: m.content === 'spam' ? 'reject' : 'allow' }); export function onCall() {}`)
		for i := range 8 {
			w.CallFunction(w.ServerOf("demo"), "lobby", "check", fmt.Sprint(i), nil)
		}
		for _, user := range []string{simcluster.ReneID, simcluster.MingID} {
			c := w.User(user, 0)
			for _, step := range [][2]string{{"spam", wire.CodeRejected}, {"hello", ""}, {"beyond the user's share", wire.CodeTooMany}} {
				if _, err := c.Publish(t.Context(), client.Message{Room: "lobby", Content: step[0]}); wire.Code(err) != step[1] {
					t.Errorf("%s sends %q: %v, want %q", user, step[0], err, step[1])
				}
			}
		}
	})
}

func TestOneAuthorLeavesEgressToOthers(t *testing.T) {
	for _, readers := range []int{1, 8} {
		t.Run(fmt.Sprint(readers), func(t *testing.T) {
			simcluster.InProduction(t, []string{"fra", "fra"}, func(t *testing.T, w *simcluster.FunctionWorld) {
				author := w.User(simcluster.ReneID, 0)
				for i := range readers {
					_, err := w.User(fmt.Sprint("reader", i), 1).Follow(t.Context(), "lobby", 0)
					ok(t, err)
				}
				w.SetProfileSetting("egress=4000")
				time.Sleep(3 * time.Second)
				for range 8 {
					w.Post(author, client.Message{Room: "lobby", Content: strings.Repeat("x", 4000)})
				}
				time.Sleep(3 * time.Second)
				if own, other := sendOnce(w.RawAs(simcluster.ReneID), "lobby"), sendOnce(w.RawAs("reader0"), "lobby"); own.GetQuota() != relay.QuotaEgress || other != nil {
					t.Errorf("the author gets %v, and a reader %v", own, other)
				}
				if e := w.RawAs(simcluster.ReneID).Ask(&wire.Frame{Body: &wire.Frame_History{History: &wire.History{Room: "lobby", Limit: 1}}}).GetError(); e != nil {
					t.Errorf("the author cannot read: %v", e)
				}
			})
		})
	}
}

func TestOneUserLeavesConnectionsToOthers(t *testing.T) {
	simcluster.InProduction(t, []string{"fra"}, func(t *testing.T, w *simcluster.FunctionWorld) {
		w.SetProfileSetting("connections=6")
		time.Sleep(3 * time.Second)
		admitted := ""
		for _, user := range strings.Fields("a a a a a a b c") {
			if c := w.Come(user, 0); c != nil {
				defer c.Close()
				admitted += user
			}
		}
		if admitted != "aabc" {
			t.Errorf("the connections are those of %q", admitted)
		}
	})
}

func TestGuestsLeaveConnectionsToUsers(t *testing.T) {
	simcluster.InProduction(t, []string{"fra", "iad"}, func(t *testing.T, w *simcluster.FunctionWorld) {
		w.SetProfileSetting("guests=yes")
		w.SetProfileSetting("connections=10")
		w.Post(w.User("alice", 1), client.Message{Room: "lobby", Content: "hello"})
		// RawTo uses the same address again after 80 connections.
		const sameAddress, newAddress = 79, 0
		admit := func(guests, skip int) (last *simcluster.Asker) {
			t.Helper()
			for range guests {
				time.Sleep(3 * time.Second)
				last = w.Asker(&wire.Hello{App: "demo"})
				w.Next += skip
			}
			time.Sleep(3 * time.Second)
			conn := w.Raw()
			defer time.AfterFunc(5*time.Second, func() { _ = conn.CloseWithError(0, "") }).Stop()
			hello := wire.AppendMessage(nil, &wire.Frame{Id: 1, Body: &wire.Frame_Hello{Hello: &wire.Hello{App: "demo"}}})
			if code, _ := w.RefusalOn(conn, hello); code != wire.CodeTooMany {
				t.Fatalf("after %d guests, the next gets %q", guests, code)
			}
			return last
		}
		admit(3, sameAddress)
		ok(t, admit(4, newAddress).Conn.CloseWithError(0, ""))
		admit(1, newAddress)
		w.MoveDemoRoom("lobby", "fra")
		w.MoveDemoRoom("lobby", "iad")
		admit(0, newAddress)
		w.RawAs("bob")
		w.SetProfileSetting("guest_connections_percent=100")
		admit(1, newAddress)
	})
}

// expectGuests checks how many more guests a node admits. They stay connected.
func expectGuests(w *simcluster.World, when string, node, want int) {
	w.T.Helper()
	for admitted := range want + 1 {
		time.Sleep(3 * time.Second)
		conn, err := w.RawTo(w.T.Context(), node)
		ok(w.T, err)
		s, err := conn.OpenStreamSync(w.T.Context())
		ok(w.T, err)
		_, err = s.Write(wire.AppendMessage(nil, &wire.Frame{Id: 1, Body: &wire.Frame_Hello{Hello: &wire.Hello{App: "demo"}}}))
		ok(w.T, err)
		f, err := wire.NewReader(s, wire.ClientFrame).Frame()
		ok(w.T, err)
		welcomed, refused := f.GetWelcome() != nil, f.GetError().GetQuota() == relay.QuotaConnections
		if welcomed != (admitted < want) || refused == welcomed {
			w.T.Fatalf("%s, want %d guests, but guest %d gets the error %v", when, want, admitted+1, f.GetError())
		}
	}
}

// limitGuests refuses guests from 3 of 10 connections.
func limitGuests(w *simcluster.World) {
	w.AwaitDirectory("feature level 5", func(s *directory.State) bool { return s.Level() >= directory.LevelRelease05 })
	for _, setting := range []string{"guests=yes", "connections=10", "guest_connections_percent=30"} {
		w.SetProfileSetting(setting)
	}
}

func TestGuestLimitAfterRestore(t *testing.T) {
	archive := backup.Open(blob.Folder(t.TempDir()), nil)
	simcluster.InProduction(t, []string{"fra"}, func(t *testing.T, w *simcluster.FunctionWorld) {
		limitGuests(w.World)
		saved := w.MustBackUp(archive)
		w.Replace()
		time.Sleep(10 * time.Second)
		w.MustRestore(archive, saved, backup.RestoreOptions{MergeSettings: true})
		w.SetProfileSetting("guests=yes") // a merge never turns guests on
		expectGuests(w.World, "after a restore", 0, 3)
		w.RawAs("bob")
	})
}

func TestGuestLimitAtSite(t *testing.T) {
	simcluster.WithHomesWorld(t, nil, func(t *testing.T, w *simcluster.HomesWorld) {
		limitGuests(w.World)
		expectGuests(w.World, "beside one user in the cloud", simcluster.ViaBox, 2)
		w.CutSite("plant")
		time.Sleep(time.Minute)
		expectGuests(w.World, "while the site counts alone", simcluster.ViaBox, 1)
		w.SignIn(simcluster.ViaBox, edge.Claims{User: "pia"})
		w.Net.Heal()
		time.Sleep(time.Minute)
		expectGuests(w.World, "after the cut", simcluster.ViaCloud, 0)
		w.SignIn(simcluster.ViaCloud, edge.Claims{User: "lea"})
	})
}

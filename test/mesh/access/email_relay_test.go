package access_test

import (
	"bytes"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/feature/email"
	"github.com/starling-im/starling/internal/feature/email/emailtest"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/internal/testkit/testhook"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// withRelay runs a test on a cluster whose app demo has a relay.
func withRelay(t *testing.T, regions []string, test func(*testing.T, *simcluster.World)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, regions...)
		w.Before = simcluster.FastScans
		w.StartAll()
		defer w.StopAll()
		w.SetUpEmail("demo")
		test(t, w)
	})
}

func emailAt(w *simcluster.World, node string) testhook.Email { return w.Nodes[node].Node.Parts.Email }

func mailFrom(w *simcluster.World, node, to string) error {
	return emailAt(w, node).Send(w.T.Context(), "demo", email.Message{To: to, Subject: "Hello"})
}

func putRelay(w *simcluster.World, site string, change func(*admin.EmailSettings)) error {
	args := admin.PutEmailArgs{App: "demo", Settings: emailtest.Settings(), To: "operator@example.com", Site: site}
	change(&args.Settings)
	_, err := simcluster.OperateOn(w, "fra-1", admin.PutEmail, args)
	return err
}

func expectMailError(t *testing.T, err error, permanent bool, text string) {
	t.Helper()
	if err == nil || email.Permanent(err) != permanent || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want %q, permanent: %t", err, text, permanent)
	}
}

func TestEmailRelayIsManagedByOperators(t *testing.T) {
	withRelay(t, []string{"fra", "iad"}, func(t *testing.T, w *simcluster.World) {
		err := putRelay(w, "", func(e *admin.EmailSettings) { e.Password = "mistyped" })
		if e := wire.AsError(err); e.Retryable || !strings.Contains(e.Message, "the login failed: 535") {
			t.Errorf("a wrong password gives %v", err)
		}
		var sends sync.WaitGroup
		for i := range 40 {
			sends.Go(func() { _ = mailFrom(w, "iad-1", fmt.Sprintf("user%d@example.com", i)) })
		}
		sends.Wait()
		if n := len(w.Mail.Mails()); n != 40 {
			t.Errorf("the earlier relay has got %d of 40 mails", n)
		}
		shown, err := w.First().Operate(t.Context(), admin.Email.Name, "demo")
		if err != nil || !bytes.Contains(shown, []byte("smtp.test:587")) || bytes.Contains(shown, []byte("password")) {
			t.Errorf("the settings are shown as %s, %v", shown, err)
		}
		backend := w.First().Parts.Registry.As(relay.Peer{App: "demo", User: "backend", ActAs: true})
		args := admin.PutEmailArgs{App: "demo", Settings: emailtest.Settings(), To: "eve@example.com"}
		if _, err := admin.PutEmail.Call(t.Context(), backend, args); wire.Code(err) != wire.CodeForbidden {
			t.Errorf("the app's backend gets %v", err)
		}
		if url := emailAt(w, "iad-1").ChatURL(t.Context(), "demo"); url != "https://chat.example.com/chat/demo/" {
			t.Errorf("the chat is at %q", url)
		}

		simcluster.OperateFirst(w, admin.DeleteEmail, admin.DeleteEmailArgs{App: "demo"})
		time.Sleep(2 * time.Second)
		expectMailError(t, mailFrom(w, "iad-1", "ann@example.com"), true, "no email relay")
		if emailAt(w, "iad-1").Enabled(t.Context(), "demo") {
			t.Error("email is still enabled")
		}
	})
}

func TestEmailNeedsItsFeatureLevel(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra")
		w.MaxFeatureLevel = int(directory.LevelRelease06)
		w.StartAll()
		defer w.StopAll()
		time.Sleep(15 * time.Second)
		expectMailError(t, putRelay(w, "", func(*admin.EmailSettings) {}), false, "needs feature level 7")
	})
}

func TestEmailIsPrintedUntilThereIsARelay(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, printed := simcluster.NewWorld(t, "fra"), new(bytes.Buffer)
		w.Before = func(n *simcluster.NodeSetup) { n.Env.PrintMail = printed }
		w.StartAll()
		defer w.StopAll()
		time.Sleep(15 * time.Second)
		ok(t, mailFrom(w, "fra-1", "ann@example.com"))
		verifyAddress(w, "fra-1", "ann", "ann@example.com")
		if _, mayMail := emailAt(w, "fra-1").Delay("demo"); !mayMail || !emailAt(w, "fra-1").Enabled(t.Context(), "demo") {
			t.Error("email is off")
		}
		w.SetUpEmail("demo")
		ok(t, mailFrom(w, "fra-1", "bob@example.com"))
		expectOwner(w, "fra-1", "ann@example.com", "ann")
		if text := printed.String(); !strings.Contains(text, "To: ann@") || strings.Contains(text, "bob@") {
			t.Errorf("the node has printed %q", text)
		}
	})
}

func TestDoctorNamesAnEmailOutage(t *testing.T) {
	withRelay(t, []string{"fra"}, func(t *testing.T, w *simcluster.World) {
		finding := func() string {
			for _, f := range w.Diagnose("fra-1").Findings {
				if f.Code == "email_failing" {
					return fmt.Sprint(f.Summary, f.Evidence)
				}
			}
			return ""
		}
		w.Mail.Refuse("gone@example.com")
		for range 5 {
			expectMailError(t, mailFrom(w, "fra-1", "gone@example.com"), true, "no such user")
		}
		if got := finding(); got != "" {
			t.Errorf("a mistyped address counts as an outage: %s", got)
		}
		w.Mail.SetDown(true)
		expectMailError(t, mailFrom(w, "fra-1", "ann@example.com"), false, "no connection")
		for _, wait := range []time.Duration{time.Minute, 20 * time.Minute} { // although nothing more is sent
			time.Sleep(wait)
			if got := finding(); !strings.Contains(got, "email relay of app demo") || !strings.Contains(got, "no connection") {
				t.Errorf("after %v, the doctor finds %q", wait, got)
			}
		}
		w.Mail.SetDown(false)
		time.Sleep(4 * time.Minute)
		if got := finding(); got != "" || len(w.Mail.Mails()) > 0 {
			t.Errorf("after the outage, the doctor finds %q, and the relay has %v", got, w.Mail.Mails())
		}
		ok(t, mailFrom(w, "fra-1", "ann@example.com"))
		for outcome, want := range map[string]float64{"sent": 1, "refused": 5, "failed": 1} {
			name := `starling_email_sends_total{outcome="` + outcome + `"}`
			if got := simcluster.Value(t, simcluster.Scrape(w.First()), name); got != want {
				t.Errorf("%s is %v, want %v", name, got, want)
			}
		}

		// A mail can end an outage while the probe pauses. The next outage is found as fast as the first.
		for _, length := range []time.Duration{9 * time.Minute, time.Minute} {
			w.Mail.SetDown(true)
			expectMailError(t, mailFrom(w, "fra-1", "ann@example.com"), false, "no connection")
			time.Sleep(length)
			if finding() == "" {
				t.Errorf("the doctor misses an outage of %v", length)
			}
			w.Mail.SetDown(false)
			ok(t, mailFrom(w, "fra-1", "ann@example.com"))
		}
	})
}

func TestSiteMailsThroughItsUplinkOrItsOwnRelay(t *testing.T) {
	simcluster.WithHomesWorld(t, nil, func(t *testing.T, w *simcluster.HomesWorld) {
		box := w.Peers[simcluster.ViaBox].ID
		expectSent := func(node, relay string, count float64) {
			t.Helper()
			w.Mail.Clear()
			ok(t, mailFrom(w.World, box, "ann@example.com"))
			sent := simcluster.Value(t, simcluster.Scrape(w.Nodes[node].Node), `starling_email_sends_total{outcome="sent"}`)
			if got := w.Mail.Mails()[0].Relay; got != relay || sent != count {
				t.Errorf("the mail has gone to %s, and %s has sent %v", got, node, sent)
			}
		}
		w.SetUpEmail("demo")
		expectSent("fra-1", "smtp.test:587", 1)
		w.Mail.Refuse("gone@example.com")
		expectMailError(t, mailFrom(w.World, box, "gone@example.com"), true, "no such user")
		verifyAddress(w.World, box, "pia", "pia@example.com")
		expectOwner(w.World, "fra-1", "pia@example.com", "pia")
		w.CutSite("plant")
		time.Sleep(30 * time.Second)
		expectMailError(t, mailFrom(w.World, box, "ann@example.com"), false, "offline")
		if _, err := emailAt(w.World, box).Owner(t.Context(), "demo", "new@example.com"); err == nil {
			t.Error("a site that is cut off says that an address is free")
		}

		w.Net.Heal()
		time.Sleep(time.Minute)
		ok(t, putRelay(w.World, "plant", func(e *admin.EmailSettings) { e.Relay = "plant.smtp.test" }))
		time.Sleep(5 * time.Second)
		w.CutSite("plant")
		time.Sleep(30 * time.Second)
		expectSent(box, "plant.smtp.test:587", 1)
	})
}

func TestLimitedSiteGetsNoEmailPassword(t *testing.T) {
	t.Parallel()
	simcluster.RunLimitedSite(t, false, func(t *testing.T, w *simcluster.LimitedWorld) {
		box := w.Peers[simcluster.ViaBox].ID
		w.SetUpEmail("demo")
		expectMailError(t, putRelay(w.World, "plant", func(*admin.EmailSettings) {}), false, "limited site")
		time.Sleep(time.Minute)
		expectMailError(t, mailFrom(w.World, box, "ann@example.com"), true, "no email relay")
		if values := w.Store(box).List("demo", ""); len(values) > 0 || len(w.Store("fra-1").List("demo", "email/")) != 1 {
			t.Errorf("the site stores %v", values)
		}
	})
}

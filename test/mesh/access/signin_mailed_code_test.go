package access_test

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
)

const (
	norasAddress = "nora@example.com"
	guessedCode  = "AAAA-AAAA"
)

var (
	shortCodeLine = regexp.MustCompile(`(?m)^ +(\w{4}-\w{4})\s*$`)
	longCodeLine  = regexp.MustCompile(`(?m)^ +(\w{4}(?:-\w{4}){5})\s*$`)
)

// latestCode waits for the mails that are on their way, and returns a code in the last one, or "".
func latestCode(w *simcluster.World, address string, line *regexp.Regexp) string {
	time.Sleep(3 * time.Second)
	if mails := w.Mail.To(address); len(mails) > 0 {
		if match := line.FindStringSubmatch(mails[len(mails)-1].Text); match != nil {
			return match[1]
		}
	}
	return ""
}

func postsAddress(d simcluster.SignInDesk, want, action string, by simcluster.SignedDevice, address, code string) {
	d.T.Helper()
	d.Posts(want, "/v1/sign-in/"+action, fmt.Sprintf(`{"secret":%q,"address":%q,"code":%q}`, by.Secret, address, code))
}

func addsAddress(d simcluster.SignInDesk, by simcluster.SignedDevice, address string) {
	d.T.Helper()
	postsAddress(d, "200", "address-code", by, address, "")
	postsAddress(d, "200", "address-verify", by, address, latestCode(d.World, address, shortCodeLine))
}

// A signedOutBrowser uses the form for mailed codes at one node.
type signedOutBrowser struct {
	simcluster.SignInDesk
	nonce, address string
}

func browserAt(d simcluster.SignInDesk) signedOutBrowser {
	return signedOutBrowser{d, rand.Text(), norasAddress}
}

func (b signedOutBrowser) posts(want, action, code string) string {
	b.T.Helper()
	body := fmt.Sprintf(`{"app":%q,"address":%q,"nonce":%q,"code":%q}`, b.App, b.address, b.nonce, code)
	return b.Posts(want, "/v1/sign-in/"+action, body)
}

// asks returns the short code in the latest mail.
func (b signedOutBrowser) asks() string {
	b.T.Helper()
	b.posts("200", "mail-code", "")
	return latestCode(b.World, b.address, shortCodeLine)
}

func (b signedOutBrowser) enters(code string) (device simcluster.SignedDevice) {
	b.T.Helper()
	ok(b.T, json.Unmarshal([]byte(b.posts(`200.*"user":"nora"`, "mail-redeem", code)), &device))
	return device
}

func (b signedOutBrowser) isRefused(code string) {
	b.T.Helper()
	b.posts("401.*wrong or has expired", "mail-redeem", code)
}

// withNora runs a test in which nora has a device and a verified address. It gets a desk at each node.
func withNora(t *testing.T, regions string, test func(*testing.T, []simcluster.SignInDesk, simcluster.SignedDevice)) {
	simcluster.WithCopies(t, regions, func(t *testing.T, w *simcluster.World) {
		w.Survive = geo.SurviveNode
		w.StartAll()
		var desks []simcluster.SignInDesk
		for node := range w.Peers {
			desks = append(desks, w.SignInDesk(node))
		}
		desks[0].Posts(`200 \{"email":false`, "/v1/sign-in/methods", `{"app":"demo"}`)
		browserAt(desks[0]).posts("403", "mail-code", "")
		w.SetUpEmail("demo")
		device := desks[0].Redeems(desks[0].Invitation("nora", ""))
		addsAddress(desks[0], device, norasAddress)
		w.Mail.Clear()
		test(t, desks, device)
	})
}

func expectMailCount(w *simcluster.World, address string, want int) {
	w.T.Helper()
	if got := len(w.Mail.To(address)); got != want {
		w.T.Errorf("%s has got %d mails, want %d", address, got, want)
	}
}

func TestMailedCodeRules(t *testing.T) {
	withNora(t, "fra", func(t *testing.T, desks []simcluster.SignInDesk, _ simcluster.SignedDevice) {
		d := desks[0]
		d.Posts(`200 \{"email":true`, "/v1/sign-in/methods", `{"app":"demo"}`)
		d.Posts(`200 \{"email":false`, "/v1/sign-in/methods", `{"app":"other"}`)
		signedOutBrowser{d, "short", norasAddress}.posts("400", "mail-code", "")
		signedOutBrowser{d, rand.Text(), norasAddress + "\r\nBcc: a@example.com"}.posts("400", "mail-code", "")

		b := browserAt(d)
		first, second := b.asks(), b.asks()
		browserAt(d).isRefused(first)
		b.isRefused("")
		b.address = "Nora@Example.com"
		device := b.enters(" " + strings.ToLower(strings.ReplaceAll(first, "-", " "))) // the first mail may be late
		d.ExpectSignedIn(device)
		if again := b.enters(first); again.Secret != device.Secret {
			t.Error("a repeated request got another device")
		}
		b.isRefused(second)
		d.Asks("204", "end", device.Secret)
		b.posts("401", "mail-redeem", first)

		b = browserAt(d)
		late := b.asks()
		time.Sleep(15 * time.Minute)
		b.isRefused(late)

		earlier := b.asks()
		d.SetSuspended("nora", true)
		d.Mail.Clear()
		b.asks()
		expectMailCount(d.World, norasAddress, 0)
		b.isRefused(earlier)
		d.SetSuspended("nora", false)
		b.isRefused(earlier)
		d.ExpectSignedIn(b.enters(b.asks()))

		earlier = b.asks()
		d.Calls("200", "", "DisconnectUser", `{"user":"nora"}`)
		b.isRefused(earlier)
	})
}

func TestMailedCodeHasFiveTriesAcrossNodes(t *testing.T) {
	withNora(t, "fra iad sin", func(_ *testing.T, desks []simcluster.SignInDesk, _ simcluster.SignedDevice) {
		for _, wrongTries := range []int{4, 5} {
			b := browserAt(desks[0])
			code := b.asks()
			var guesses sync.WaitGroup
			for i := range wrongTries {
				guesses.Go(func() { signedOutBrowser{desks[i%len(desks)], b.nonce, b.address}.isRefused(guessedCode) })
			}
			guesses.Wait()
			for _, b.SignInDesk = range desks {
				if wrongTries < 5 {
					b.enters(code)
				} else {
					b.isRefused(code)
				}
			}
		}
	})
}

func TestMailedCodeHidesWhoHasAnAccount(t *testing.T) {
	withNora(t, "fra iad sin", func(t *testing.T, desks []simcluster.SignInDesk, _ simcluster.SignedDevice) {
		for _, d := range desks {
			known, unknown := browserAt(d), signedOutBrowser{d, rand.Text(), "nobody@example.com"}
			d.Posts("200", "/v1/sign-in/methods", `{"app":"demo"}`) // opens the connection
			for _, action := range []string{"mail-code", "mail-redeem"} {
				timed := func(b signedOutBrowser) (string, time.Duration) {
					defer time.Sleep(3 * time.Second)
					start := time.Now()
					return b.posts("(200|401)", action, guessedCode), time.Since(start)
				}
				a, aTook := timed(known)
				b, bTook := timed(unknown)
				if a != b || (aTook-bTook).Abs() > 5*time.Millisecond {
					t.Errorf("%s at %s: a known address gets %q after %v, another %q after %v", action, d.Node, a, aTook, b, bTook)
				}
			}
		}
		expectMailCount(desks[0].World, norasAddress, len(desks))
		expectMailCount(desks[0].World, "nobody@example.com", 0)
	})
}

func TestMailedCodesNeitherFloodNorLockOut(t *testing.T) {
	withNora(t, "fra iad sin", func(t *testing.T, desks []simcluster.SignInDesk, _ simcluster.SignedDevice) {
		w := desks[0].World
		// pester asks for codes at all nodes, and uses up the tries of each.
		pester := func() {
			var strangers sync.WaitGroup
			for i := range 9 {
				strangers.Go(func() {
					b := browserAt(desks[i%len(desks)])
					time.Sleep(time.Duration(i) * time.Second)
					b.asks()
					for range 6 {
						b.isRefused(guessedCode)
					}
				})
			}
			strangers.Wait()
		}
		owner := browserAt(desks[1])
		own := owner.asks()
		pester()
		expectMailCount(w, norasAddress, 5)
		owner.enters(own)

		w.Mail.Clear()
		pester() // this time before the owner asks
		owner = browserAt(desks[2])
		owner.isRefused(owner.asks()) // that mail was for a stranger's browser
		expectMailCount(w, norasAddress, 5)
		long := latestCode(w, norasAddress, longCodeLine)
		desks[0].ExpectSignedIn(owner.enters(long))
		browserAt(desks[0]).isRefused(long)
		owner = browserAt(desks[0])
		owner.enters(owner.asks())
	})
}

func TestMailedLongCodeOutlastsThePause(t *testing.T) {
	withNora(t, "fra", func(_ *testing.T, desks []simcluster.SignInDesk, _ simcluster.SignedDevice) {
		w := desks[0].World
		w.Mail.SetDown(true) // mails that fail do not count
		for range 8 {
			browserAt(desks[0]).asks()
		}
		w.Mail.SetDown(false)
		time.Sleep(time.Minute)
		pester := func(wantMails int) {
			for range 7 {
				browserAt(w.SignInDesk(0)).asks()
			}
			expectMailCount(w, norasAddress, wantMails)
		}
		pester(5)
		w.SkipTime(4 * time.Hour)
		pester(6)
		w.SkipTime(4*time.Hour - 5*time.Minute)
		pester(6)
		browserAt(w.SignInDesk(0)).enters(latestCode(w, norasAddress, longCodeLine))
	})
}

func TestMailedCodeVerifiesOwnAddress(t *testing.T) {
	withNora(t, "fra", func(t *testing.T, desks []simcluster.SignInDesk, nora simcluster.SignedDevice) {
		const next = "n@example.org"
		d, b := desks[0], browserAt(desks[0])
		bo := d.Redeems(d.Invitation("bo", ""))
		postsAddress(d, "401", "address-code", simcluster.SignedDevice{Secret: nora.Token}, next, "")
		postsAddress(d, "400", "address-code", nora, "no address", "")
		d.Mail.Refuse("typo@example.com")
		postsAddress(d, "400", "address-code", nora, "typo@example.com", "")

		postsAddress(d, "200", "address-code", bo, norasAddress, "")
		code := latestCode(d.World, norasAddress, shortCodeLine)
		b.isRefused(code) // it has another purpose
		postsAddress(d, "401", "address-verify", bo, "boss@example.com", code)
		postsAddress(d, "409.*another account", "address-verify", bo, norasAddress, code)

		forOld := b.asks()
		postsAddress(d, "200", "address-code", nora, next, "")
		code = latestCode(d.World, next, shortCodeLine)
		d.Asks(`200.*"email":true,"email_sign_in":true,"address":"nora@`, "account", nora.Secret)
		postsAddress(d, "401", "address-verify", bo, next, code)
		postsAddress(d, "200", "address-verify", nora, next, code)
		b.isRefused(forOld)
		if mails := d.Mail.To(norasAddress); !strings.Contains(mails[len(mails)-1].Subject, "changed or removed") {
			t.Errorf("the last mail to the old address is %q", mails[len(mails)-1].Subject)
		}
		b.address = next
		b.isRefused(forOld)
		b.enters(b.asks())

		forNext := b.asks()
		postsAddress(d, "200", "address-remove", nora, "", "")
		b.isRefused(forNext)
		d.Asks(`200.*"email_sign_in":true\}`, "account", nora.Secret)

		for i := range 4 { // one user's budget, and then that of several
			user := d.Redeems(d.Invitation(fmt.Sprint("pest-", i), ""))
			for range 7 {
				postsAddress(d, "(200|409)", "address-code", user, "victim@example.com", "")
			}
			expectMailCount(d.World, "victim@example.com", min(5*(i+1), 10))
		}
	})
}

func TestMailedCodeInheritsLeakedKey(t *testing.T) {
	withNora(t, "fra", func(_ *testing.T, desks []simcluster.SignInDesk, _ simcluster.SignedDevice) {
		d, inviter := desks[0], desks[0]
		inviter.API = d.Backend(d.AddKey("demo", "second"), simcluster.Server, 0)
		b := signedOutBrowser{d, rand.Text(), "thief@example.com"}
		addsAddress(d, d.Redeems(inviter.InvitationByBackend("nora", 0)), b.address)
		mailed := b.enters(b.asks())
		back := recovers(d, makeRecoveryCode(d, mailed))
		leak := admin.DeleteAppKeyArgs{ID: "leak", App: "demo", Key: "second", Leaked: true}
		simcluster.OperateFirst(d.World, admin.DeleteAppKey, leak)
		d.Asks("401", "token", mailed.Secret)
		d.Asks("401", "token", back.Secret)
		d.Asks("401", "recover", back.Next)
	})
}

func TestSingleSignOnTurnsMailedCodesOff(t *testing.T) {
	withSSO(t, []string{"fra"}, func(_ *testing.T, w *ssoWorld) {
		d := w.SignInDesk(0)
		w.SetUpEmail("demo")
		addsAddress(d, d.Redeems(d.Invitation("nora", "")), norasAddress)
		b := browserAt(d)
		code := b.asks()
		w.configure("demo", admin.SSOSettings{UserClaim: "uid"})
		d.Posts(`200 \{"email":false`, "/v1/sign-in/methods", `{"app":"demo"}`)
		b.posts("403", "mail-code", "")
		b.posts("403", "mail-redeem", code)
		login := simcluster.SignedDevice{Secret: w.login(0, "1", oidcClaims{"uid": "ana"}).Secret}
		postsAddress(d, "403.*single sign-on", "address-code", login, "ana@example.com", "")
	})
}

func TestSingleSignOnUserGetsNoMailAboutMessages(t *testing.T) {
	withSSO(t, []string{"fra"}, func(t *testing.T, w *ssoWorld) {
		w.SetUpMissedMail(time.Minute)
		w.configure("demo", admin.SSOSettings{UserClaim: "uid"})
		w.login(0, "1", oidcClaims{"uid": "ana"})
		w.VerifyEmails("ana", "nora")
		bob := w.DialForTest("bob", 0)
		for _, user := range []string{"ana", "nora"} {
			simcluster.Say(t, bob, client.Message{Room: room.DirectID(user, "bob"), Content: "the figures"})
		}
		time.Sleep(10 * time.Minute)
		for user, want := range map[string]int{"ana": 0, "nora": 1} {
			if got := len(w.Mail.To(simcluster.EmailOf(user))); got != want {
				t.Errorf("%s has %d mails, want %d", user, got, want)
			}
		}
	})
}

func TestOfflineSiteSaysThatItMailsNoCode(t *testing.T) {
	simcluster.WithHomesWorld(t, nil, func(_ *testing.T, w *simcluster.HomesWorld) {
		box := w.SignInDesk(simcluster.ViaBox)
		w.SetUpEmail("demo")
		device := box.Redeems(box.Invitation("nora", "plant"))
		w.AwaitHome("nora", "plant")
		addsAddress(box, device, norasAddress)
		b := browserAt(box)
		box.ExpectSignedIn(b.enters(b.asks()))
		w.CutSite("plant")
		time.Sleep(30 * time.Second)
		b.posts("403.*offline", "mail-code", "")
		box.Asks(`200.*"recovery":true,"address":"nora@`, "account", device.Secret)
	})
}

package access_test

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

func TestSSOWithoutTheFirstRegion(t *testing.T) {
	withSSO(t, []string{"fra", "fra", "fra", "iad", "sin"}, func(t *testing.T, w *ssoWorld) {
		w.configure("demo", admin.SSOSettings{})
		pointers := func(subject string) string {
			return fmt.Sprintf("inbox/starling/accounts/%.1x", sha256.Sum256(fmt.Appendf(nil, "%q %q", simcluster.OidcIssuer, subject)))
		}
		subject := func(prefix string, fits func(room string) bool) string {
			for i := 0; ; i++ {
				if name := fmt.Sprint(prefix, i); fits(pointers(name)) {
					return name
				}
			}
		}
		inFrankfurt, err := w.First().GroupOf("demo", "~fra/any")
		ok(t, err)
		early := subject("early", func(room string) bool { group, _ := w.First().GroupOf("demo", room); return group == inFrankfurt })
		w.login(0, early, nil)
		if got := w.RegionsHolding("demo", pointers(early)); !slices.Equal(got, []string{"fra"}) {
			t.Fatalf("the account's pointer is in %v", got)
		}
		w.ConsoleOperate("apps.set", "anywhere", "demo", "locality=yes", "any_region=yes")
		w.AwaitDirectory("global groups", func(s *directory.State) bool { return s.IsGlobal("demo") && s.GlobalSettled() })
		time.Sleep(10 * time.Second)
		w.StopAll()
		w.Start("iad-1")
		w.Start("sin-1")
		time.Sleep(10 * time.Second)
		w.newBrowser()
		w.renew(3, 200, w.login(4, subject("late", func(room string) bool { return room == pointers(early) }), nil))
	})
}

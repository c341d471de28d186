package directory

import (
	"bytes"
	"testing"
)

func TestLimitedSite(t *testing.T) {
	s := cloudWithTwoApps(t)
	apply := func(c Change, refusal string) { t.Helper(); s = applyEncoded(t, s, c, refusal) }
	put := func(name, signer string, limited bool, apps ...string) Change {
		return Change{PutSite: Site{Name: name, Apps: apps, Groups: 1, Signer: signer, Secret: []byte(signer), Limited: limited}}
	}
	hook := func(app string, closed bool) Change {
		return Change{PutHook: AppHook{App: app, Hook: Hook{Name: "check", Kind: BeforeSend, URL: "https://example.com", Secrets: [][]byte{make([]byte, 32)}, WithinMs: 100, Closed: closed}}}
	}
	rule := func(pattern string) Change {
		return Change{PutRule: AppRule{App: "works", Rule: Rule{Pattern: pattern, Homes: []string{"plant"}}}}
	}
	apply(Change{RaiseLevel: LevelRaise{To: LevelLifecycle, Version: s.Version()}}, "")
	apply(put("plant", "one", true, "works"), "feature level 4")
	apply(Change{RaiseLevel: LevelRaise{To: LevelDerivedLists, Version: s.Version()}}, "")
	apply(put("mill", "one", false, "works"), "")
	apply(put("mill", "one", true, "works"), "added without limits")
	apply(put("plant", "one", true, "works"), "")
	apply(Change{PutToken: Token{ID: "t", Region: "plant", Hash: make([]byte, 32), Many: true, Made: 1, Expires: 2}}, "")
	apply(joinPlant("p1"), "")
	apply(rule("plant/vault/*"), "")
	apply(rule("plant*"), "stores only plant/*")
	apply(hook("works", true), "cannot apply hook")
	apply(hook("works", false), "")
	apply(hook("shop", true), "")
	apply(put("plant", "", false, "works", "shop"), "cannot apply hook")
	apply(Change{PutKey: AppKey{App: "works", Key: Key{ID: "k", Secret: []byte("the app's key")}}}, "")

	view, _ := s.ForSite("plant")
	app, _ := view.App("works")
	key, site, _ := s.SiteKey("works", "site-plant")
	if len(app.Hooks) > 0 || len(app.Keys) != 1 || !bytes.Equal(app.Keys[0].Secret, key.Secret) || site != "plant" || len(s.SiteKeys("works")) != 1 || len(s.SiteKeys("shop")) > 0 {
		t.Errorf("the site has %+v, and the cluster the keys %v", app, s.SiteKeys("works"))
	}
	apply(Change{RemoveSite: SiteRemoval{Name: "plant", Successor: "fra", At: 5}}, "")
	if keys := s.SiteKeys("works"); len(keys) > 0 {
		t.Errorf("the removed site has the keys %v", keys)
	}
	apply(put("plant", "two", false, "works"), "")
	if again, _, limited := s.SiteKey("works", "site-plant"); !limited || bytes.Equal(again.Secret, key.Secret) {
		t.Error("a site that is added again must stay limited, with a new key")
	}
}

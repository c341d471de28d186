package access_test

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/appstore"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

func (w *ssoWorld) putWithoutRule(clientID string) error {
	args := simcluster.SSOClient("demo", admin.SSOSettings{})
	args.Settings.Everyone, args.Settings.ClientID = false, clientID
	_, err := simcluster.OperateOn(w.World, "fra-1", admin.PutSSO, args)
	return err
}

func TestNewLoginMustSayWhomItAdmits(t *testing.T) {
	withSSO(t, []string{"fra"}, func(t *testing.T, w *ssoWorld) {
		expectRefusal := func(when string) {
			t.Helper()
			err := w.putWithoutRule("demo")
			if wire.Code(err) != wire.CodeBadRequest || !strings.Contains(err.Error(), "--allow everyone") {
				t.Errorf("%s: got %v", when, err)
			}
		}
		expectRefusal("the first login")
		w.shows(0, 404, ssoChat+"sso/start", "not set up")
		w.configure("demo", admin.SSOSettings{})
		w.renew(0, 200, w.login(0, "anyone", nil))
		if f := findingOf(w.World, "login_without_rule"); f.Code != "" {
			t.Errorf("a login for everyone has the finding %+v", f)
		}
		expectRefusal("replacing a login for everyone")
		w.ConsoleOperate("sso.delete", "demo")
		expectRefusal("after a deletion")
	})
}

func TestLoginWithoutRuleAdmitsOnlyExistingUsers(t *testing.T) {
	withSSO(t, []string{"fra"}, func(t *testing.T, w *ssoWorld) {
		w.configure("demo", admin.SSOSettings{})
		device, desk := w.login(0, "bound", nil), w.SignInDesk(0)
		w.login(0, "released", nil)
		w.bind("released", "")
		w.login(0, "erased", nil)
		simcluster.EraseUser(t, simcluster.Operating{World: w.World}, "erased")
		desk.Invitation("invited", "")
		desk.Calls("200", "", "UpdateProfile", `{"user":"imported","name":"Ina"}`)
		desk.Calls("200", "", "SendMessage", `{"room":"dm/5/bound/stranger","actAs":"bound","content":"hello"}`)

		store := w.Store("fra-1") // leave the settings as release 0.7.0 stores them
		value, _, err := store.Get("demo", appstore.LoginSettings)
		ok(t, err)
		_, err = store.Put(t.Context(), "demo", appstore.LoginSettings, bytes.Replace(value, []byte(`"everyone":true,`), nil, 1))
		ok(t, err)
		time.Sleep(2 * time.Second)
		ok(t, w.putWithoutRule("demo")) // as to rotate the secret
		if err := w.putWithoutRule("another"); wire.Code(err) != wire.CodeBadRequest {
			t.Errorf("a new client without a rule: %v", err)
		}

		w.renew(0, 200, device)
		for _, user := range []string{"bound", "released", "invited", "imported"} {
			w.renew(0, 200, w.login(0, user, nil))
		}
		for _, user := range []string{"stranger", "erased", "unknown"} {
			w.shows(0, 403, w.authorize(0, ssoChat, user, nil), "admits only existing users")
		}
		const want = "edge-node sso put " + simcluster.OidcIssuer + " --app demo --secret-file FILE --allow CLAIM=VALUE"
		if f := findingOf(w.World, "login_without_rule"); f.Command != want {
			t.Errorf("the finding is %+v, want the command %s", f, want)
		}

		w.configure("demo", admin.SSOSettings{Allow: []admin.SSOMatch{simcluster.SSOStaff}})
		w.login(0, "unknown", realmRoles("staff"))
		w.skip(5 * time.Minute)
		w.renew(0, 401, device)
		if f := findingOf(w.World, "login_without_rule"); f.Code != "" {
			t.Errorf("the finding remains: %+v", f)
		}
	})
}

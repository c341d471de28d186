package pushcmd

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/internal/feature/push/pushtest"
)

func TestSetupRefusesMistakesBeforeConnecting(t *testing.T) {
	t.Chdir(t.TempDir())
	setup := pushtest.New().Setup()
	for name, text := range map[string]string{"AuthKey_ABC123DEFG.p8": setup.APNs.Key, "key.p8": setup.APNs.Key, "account.json": setup.FCM.ServiceAccount, "cert.p12": "\x30\x82\x01\x02"} {
		cli.Must(os.WriteFile(name, []byte(text), 0o600))
	}
	const apns = "setup apns --team-id DEF123GHIJ --topic com.example.chat "
	for line, want := range map[string]string{
		"setup huawei":  `unknown provider "huawei"`,
		"setup webpush": "webpush requires --subject",
		"setup unifiedpush --subject s --topic t":       "--topic does not apply to webpush",
		apns + "--key-file key.p8":                      "requires --key-id",
		apns + "--key-file cert.p12":                    "PKCS #12",
		apns + "--key-file none.p8":                     "none.p8",
		apns + "--key-file account.json --key-id ABC":   "with account.json: the APNs key is not complete PEM",
		"setup fcm --service-account key.p8":            "with key.p8: the service account file is not a JSON key file",
		"setup webpush --subject s --key-file cert.p12": "PKCS #12",
		"prune":                "give --unknown-key",
		"privacy all":          `unknown privacy level "all"`,
		"register alice phone": "give --subscription, or",
		"register alice phone --subscription account.json": "account.json is not a push subscription",
		"test ": "must not be empty",
	} {
		cmd := Commands(new(cli.App))[0]
		cmd.SilenceErrors, cmd.SilenceUsage = true, true
		cmd.SetArgs(strings.Split(line, " "))
		if err := cmd.Execute(); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", line, err, want)
		}
	}
}

func TestKeyFileFromWindows(t *testing.T) {
	file := filepath.Join(t.TempDir(), "AuthKey_ABC123DEFG.p8")
	cli.Must(os.WriteFile(file, []byte("\ufeff"+strings.ReplaceAll(pushtest.New().Setup().APNs.Key, "\n", "\r\n")), 0o600))
	change, err := setupFlags{keyFile: file, teamID: pushtest.TeamID, topic: pushtest.Topic}.change(admin.PushAPNs)
	if err != nil || change.APNs.KeyID != "ABC123DEFG" {
		t.Errorf("got %v, want the key ID from the file's name", err)
	}
}

func TestNodeThatIgnoresNewSettings(t *testing.T) {
	mocks, file := pushtest.New(), filepath.Join(t.TempDir(), "AuthKey_ABC123DEFG.p8")
	cli.Must(os.WriteFile(file, []byte(mocks.Setup().APNs.Key), 0o600))
	flags := setupFlags{keyFile: file, subject: pushtest.Subject, teamID: pushtest.TeamID, topic: pushtest.Topic + ",com.example.beta"}
	old := admin.PushConfigInfo{WebPush: &mocks.Credentials().WebPush.WebPushInfo, APNs: &mocks.Credentials().APNs.APNsInfo}
	for _, provider := range []string{admin.PushWebPush, admin.PushAPNs} {
		if change, err := flags.change(provider); err != nil || !ignored(change, old) {
			t.Errorf("%s: the ignored setting was not noticed: %v", provider, err)
		}
	}
}

func TestExitStatusOfTest(t *testing.T) {
	for outcomes, want := range map[string]string{
		"sent": "<nil>", "sent skipped": "<nil>", "": "has no device", "skipped": "nothing was sent",
		"sent gone skipped": "failed for 1 of 2 devices", "retry": "failed for 1 of 1 device", "rejected": "failed",
	} {
		var results []admin.PushOutcome
		for outcome := range strings.FieldsSeq(outcomes) {
			results = append(results, admin.PushOutcome{Outcome: outcome})
		}
		if err := testFailure("alice", results); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: got %v, want %q", outcomes, err, want)
		}
	}
}

package e2e

import (
	"encoding/json"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// allowMailpit are the flags of setUp and startChat that let a node reach Mailpit.
var allowMailpit = []string{"--hook-networks", "127.0.0.0/8"}

// mailTimeout limits the wait for a mail.
const mailTimeout = time.Minute

// mailpit is a real SMTP server that keeps what it receives.
type mailpit struct {
	t   *testing.T
	url string
}

// A mail is a message as Mailpit has decoded it.
type mail struct{ ID, MessageID, Subject, Text string }

// startMailpit starts Mailpit, and makes it the relay of the app myapp. The node must run with allowMailpit.
// flags are added to `email setup`.
func startMailpit(t *testing.T, n *productionNode, flags ...string) *mailpit {
	t.Helper()
	if _, err := exec.LookPath("mailpit"); err != nil {
		t.Skip("needs mailpit, which .ci/run installs from conda-forge")
	}
	dir, web, smtp := t.TempDir(), freeAddress(t), freeAddress(t)
	for name, text := range map[string]string{"logins": "chat:the-password\n", "password": "the-password\n"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	serve(t, exec.Command("mailpit", "--listen", web, "--smtp", smtp, "--database", filepath.Join(dir, "mails.db"),
		"--smtp-auth-file", filepath.Join(dir, "logins"), "--smtp-auth-allow-insecure",
		"--smtp-disable-rdns", "--disable-version-check"), "accessible via")
	n.run(t, append([]string{
		"email", "setup", smtp, "--data", n.data, "--app", "myapp", "--security", "none",
		"--user", "chat", "--password-file", filepath.Join(dir, "password"),
		"--from", "Acme Chat <chat@example.com>", "--to", "operator@example.com",
	}, flags...)...)
	return &mailpit{t, "http://" + web}
}

func (m *mailpit) get(path string, result any) {
	m.t.Helper()
	response, err := http.Get(m.url + "/api/v1/" + path)
	if err != nil {
		m.t.Fatal(err)
	}
	defer response.Body.Close()
	if err := json.NewDecoder(response.Body).Decode(result); err != nil {
		m.t.Fatalf("%s: %s: %v", path, response.Status, err)
	}
}

// to returns the mails to an address, oldest first.
func (m *mailpit) to(address string) (mails []mail) {
	m.t.Helper()
	var found struct {
		Messages []struct {
			ID string
			To []struct{ Address string }
		}
	}
	m.get("search?limit=1000&query="+url.QueryEscape("to:"+address), &found)
	for _, summary := range slices.Backward(found.Messages) {
		if summary.To[0].Address == address { // the search also matches a part of an address
			var full mail
			m.get("message/"+summary.ID, &full)
			mails = append(mails, full)
		}
	}
	return mails
}

// await waits for a mail to an address whose subject or text contains part, and returns the newest.
func (m *mailpit) await(address, part string) mail {
	m.t.Helper()
	for poll, start := time.Tick(100*time.Millisecond), time.Now(); time.Since(start) < mailTimeout; <-poll {
		for _, got := range slices.Backward(m.to(address)) {
			if strings.Contains(got.Subject+"\n"+got.Text, part) {
				return got
			}
		}
	}
	m.t.Fatalf("%s has no mail with %q, but %q", address, part, m.to(address))
	return mail{}
}

// page returns the address at which Mailpit shows a mail, for a screenshot.
func (m *mailpit) page(of mail) string { return m.url + "/view/" + of.ID }

func TestEmailSetupReachesARealServer(t *testing.T) {
	t.Parallel()
	n := setUp(t, allowMailpit...)
	mails := startMailpit(t, n)
	n.run(t, "email", "test", "Ann@Example.com", "--data", n.data, "--app", "myapp")
	for _, address := range []string{"operator@example.com", "ann@example.com"} {
		got := mails.await(address, "Its relay works")
		if got.Subject != "Starling test mail" || !strings.HasSuffix(got.MessageID, "@example.com") {
			t.Errorf("%s has got %+v at %s", address, got, mails.page(got))
		}
	}
	shown := string(n.run(t, "email", "show", "--json", "--data", n.data, "--app", "myapp"))
	if !strings.Contains(shown, "Acme Chat") || strings.Contains(shown, "the-password") {
		t.Errorf("the settings are shown as %s", shown)
	}
}

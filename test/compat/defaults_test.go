//go:build compat

package compat

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
)

// The findings about settings that 0.7.0 accepted, and that now need the operator.
const (
	noAudience   = "issuer_without_audience"
	noLoginRule  = "login_without_rule"
	shortTimeout = "presend_timeout_short"
	roomAbroad   = "residency_broken"
)

// slowAnswer is longer than the default timeout that 0.7.0 gave a pre-send hook.
const slowAnswer = time.Second

// An oldDefaults is a cluster that was set up on 0.7.0 with only the required flags.
type oldDefaults struct {
	*scenario
	provider *provider
	device   string       // alice's, from single sign-on
	stored   []result     // what 0.7.0 printed about its data
	timeouts atomic.Int32 // requests to the hook that a node gave up
}

// After an upgrade from 0.7.0, doctor names each unsafe setting, and its advice restores service.
func TestSafeDefaultsAfterUpgrade(t *testing.T) {
	t.Parallel()
	old := releases[slices.IndexFunc(releases, func(r release) bool { return r.name == "0.7.0" })]
	if !old.mayBuild(t) {
		return
	}
	c := setUpOldDefaults(t, old.build(t))
	c.cli = current(t)
	for _, id := range []string{"iad-1", "fra-3", "fra-2"} {
		c.restart(id, current(t))
		c.retry("messages send lobby during-" + id + " --as alice")
	}
	c.restart("fra-1", current(t), "--max-feature-level", fmt.Sprint(old.level))
	c.requireData(c.stored)
	c.mustPost("/v1/sign-in/token", "", map[string]string{"secret": c.device})

	findings := c.awaitFindings(noAudience, noLoginRule, shortTimeout, roomAbroad)
	c.nameAudience(findings[noAudience])
	c.addLoginRule(findings[noLoginRule])
	c.raiseTimeout(findings[shortTimeout])
	c.moveRoom(findings[roomAbroad])
	c.awaitFindings()
	c.requireData(c.stored)

	c.restart("fra-1", current(t))
	c.awaitOutput("level", fmt.Sprintf("Feature level %d.", directory.MaxLevel))
	c.awaitFindings()
	c.requireData(c.stored)
	c.awaitSignIn("alice")
	c.retry("messages send eu/ward after --token " + c.provider.token("alice", chatAudience, ""))
	c.awaitOutput("export lobby", "(?s)during-iad-1.*during-fra-3.*during-fra-2")
}

func setUpOldDefaults(t *testing.T, old build) *oldDefaults {
	c := &oldDefaults{scenario: &scenario{cluster: newCluster(t, old, "fra,iad", "")}, provider: newProvider(t)}
	for _, id := range []string{"fra-2", "fra-3", "iad-1"} {
		c.join(id, old)
	}
	c.waitPlaced()
	hook := httptest.NewServer(http.HandlerFunc(c.moderate))
	t.Cleanup(hook.Close)
	writeFile(t, filepath.Join(c.dir, "secret.txt"), "the-secret")
	for _, line := range []string{
		"apps set demo --chat-page",
		fmt.Sprintf("apps issuers put demo %s %[1]s/keys", c.provider.url),
		fmt.Sprintf("sso put %s --app demo --url %s --client-id chat --secret-file secret.txt", c.provider.url, chatOrigin),
		"webhooks put demo policy " + hook.URL + " --before-send",
		"rooms create eu/ward --access group --as alice",
		"messages send eu/ward diagnosis --as alice",
		"groups add --region fra --count 1 --forbid iad",
		"apps rules put demo eu/* fra --forbid iad --transit",
		// The old defaults let these through.
		"messages send eu/ward foreign --token " + c.provider.token("alice", "another-service", ""),
		"messages send eu/ward slow-card --as alice",
	} {
		c.retry(line)
	}
	c.device = c.awaitSignIn("alice")
	for _, line := range []string{"export eu/ward", "messages list eu/ward --as alice", "apps rules list demo"} {
		var r result
		eventually(t, line, func() (err error) {
			if r, err = c.step(line); err == nil && !strings.HasPrefix(line, "apps") {
				err = checkContains(fmt.Sprint(r.Values), "slow-card")
			}
			return err
		})
		c.stored = append(c.stored, r)
	}
	return c
}

// moderate is a pre-send hook that rejects "card", and takes its time over "slow".
func (c *oldDefaults) moderate(w http.ResponseWriter, r *http.Request) {
	var event struct{ Data struct{ Content string } }
	if body, err := io.ReadAll(r.Body); err != nil || json.Unmarshal(body, &event) != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	if strings.Contains(event.Data.Content, "slow") {
		select {
		case <-time.After(slowAnswer):
		case <-r.Context().Done():
			c.timeouts.Add(1)
		}
	}
	if strings.Contains(event.Data.Content, "card") {
		fmt.Fprint(w, `{"action":"reject","reason":"no card numbers"}`)
	}
}

// awaitFindings waits until doctor reports exactly these of the four findings, and returns them by code.
func (c *oldDefaults) awaitFindings(want ...string) (found map[string]admin.Finding) {
	c.t.Helper()
	eventually(c.t, fmt.Sprint("the findings ", want), func() error {
		out, failure := c.try("doctor --json") // it fails if it has a warning
		var d admin.Diagnosis
		if json.Unmarshal([]byte(out), &d) != nil || d.Responding != len(c.nodes) {
			return fmt.Errorf("doctor printed %s: %v", out, failure)
		}
		found = map[string]admin.Finding{}
		for _, f := range d.Findings {
			found[f.Code] = f
		}
		for _, code := range []string{noAudience, noLoginRule, shortTimeout, roomAbroad} {
			if _, has := found[code]; has != slices.Contains(want, code) {
				return fmt.Errorf("doctor printed %s", out)
			}
		}
		return nil
	})
	return found
}

// follow runs a finding's command, with values for its placeholders.
func (c *oldDefaults) follow(f admin.Finding, placeholders ...string) string {
	c.t.Helper()
	line := strings.NewReplacer(placeholders...).Replace(strings.TrimPrefix(f.Command, "edge-node "))
	c.t.Log(f.Code, "is followed with:", line)
	return c.retry(line)
}

func (c *oldDefaults) nameAudience(f admin.Finding) {
	read := func(audience string) string {
		return "messages list eu/ward --token " + c.provider.token("alice", audience, "")
	}
	c.awaitRefusal(read(chatAudience), "--audience")
	c.follow(f, "AUDIENCE", chatAudience)
	c.awaitOutput(read(chatAudience), "diagnosis")
	c.awaitRefusal(read("another-service"), "another-service")
}

func (c *oldDefaults) addLoginRule(f admin.Finding) {
	c.awaitSignIn("alice")
	_, err := c.signIn("newcomer")
	must(c.t, checkContains(fmt.Sprint(err), "only existing users"))
	c.follow(f, "CLAIM=VALUE", "groups=staff", "FILE", "secret.txt")
	c.awaitSignIn("newcomer")
}

func (c *oldDefaults) raiseTimeout(f admin.Finding) {
	timeouts, sent := c.timeouts.Load(), make(chan error, 1)
	go func() {
		_, err := c.try("messages send lobby slow-card --as alice")
		sent <- err
	}()
	eventually(c.t, "a check to time out", func() error {
		if c.timeouts.Load() == timeouts {
			return errors.New("the hook has answered every request")
		}
		return nil
	})
	// The finding has no URL, which may be secret. Its command shows that, and its cause names the flag.
	var hook struct{ URL string }
	f.Command += " --json"
	must(c.t, json.Unmarshal([]byte(c.follow(f)), &hook))
	must(c.t, checkContains(f.Cause, "--within 5s"))
	c.retry("webhooks put demo policy " + hook.URL + " --within 5s")
	if <-sent == nil {
		c.t.Error("a message was accepted although its check timed out")
	}
	c.retry("messages send lobby slow-greeting --as alice")
	c.awaitRefusal("messages send lobby slow-card --as alice", "no card numbers")
	if history := c.retry("export lobby"); strings.Contains(history, "card") {
		c.t.Errorf("an unchecked message was stored:\n%s", history)
	}
}

func (c *oldDefaults) moveRoom(f admin.Finding) {
	abroad := func() bool { return strings.Contains(c.retry("rooms explain eu/ward"), "iad-1") }
	if !abroad() {
		c.t.Error("the upgrade has moved a room without being asked")
	}
	c.follow(f)
	if abroad() {
		c.t.Error("iad-1 still has a replica of the room")
	}
}

func (c *cluster) awaitSignIn(user string) (device string) {
	c.t.Helper()
	eventually(c.t, "the sign-in of "+user, func() (err error) {
		device, err = c.signIn(user)
		return err
	})
	return device
}

// awaitRefusal repeats a command until it fails for a reason. It must never succeed.
func (c *cluster) awaitRefusal(line, reason string) {
	c.t.Helper()
	eventually(c.t, "a refusal", func() error {
		_, err := c.try(line)
		if err == nil {
			c.t.Fatalf("%s: succeeded, want a refusal with %q", line, reason)
		}
		_, stderr, _ := strings.Cut(err.Error(), "\n")
		return checkContains(stderr, reason)
	})
}

func checkContains(text, part string) error {
	if !strings.Contains(text, part) {
		return fmt.Errorf("%q lacks %q", text, part)
	}
	return nil
}

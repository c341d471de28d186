//go:build compat

package compat

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
)

// A site and the ordinary nodes can be upgraded in either order.
func TestSiteOfLastRelease(t *testing.T) {
	t.Parallel()
	c := clusterWithOldSite(t, baseline)
	held := []string{"--max-feature-level", fmt.Sprint(baseline.level)}
	c.restart("fra-1", current(t), held...)
	c.exchangeWithSite("old-site")
	c.restart("fra-1", released(t))
	c.restart("plant-1", current(t), held...)
	c.exchangeWithSite("new-site")
}

// A site of a release with a lower level works with an upgraded cluster. If the level rises
// without it, it works locally until its own upgrade.
func TestSiteOfOlderRelease(t *testing.T) {
	t.Parallel()
	for _, r := range releases {
		hasSites := r.level >= int(directory.LevelLifecycle)
		if hasSites && r.level < int(directory.MaxLevel) && r.mayBuild(t) {
			t.Run(r.name, func(t *testing.T) {
				t.Parallel()
				checkOutdatedSite(t, r)
			})
		}
	}
}

func checkOutdatedSite(t *testing.T, old release) {
	for name, raise := range map[string]func(*cluster){
		"skipped": func(c *cluster) {
			c.kill("plant-1")
			c.restart("fra-1", current(c.t))
			c.awaitOutput("level", "Waiting for: plant-1")
			c.retry("level --skip-offline-sites")
		},
		"rolled back": func(c *cluster) {
			c.restart("fra-1", current(c.t), "--max-feature-level", fmt.Sprint(old.level))
			c.restart("plant-1", current(c.t))
			c.awaitOutput("level", "Waiting for: fra-1\n")
			c.kill("plant-1")
			c.restart("fra-1", current(c.t))
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := clusterWithOldSite(t, old)
			c.cli = current(t)
			c.restart("fra-1", current(t))
			c.exchangeWithSite("before")
			if _, err := c.try("level --skip-offline-sites"); !strings.Contains(fmt.Sprint(err), "waits for plant-1") {
				t.Fatalf("skipping an online site: %v", err)
			}
			raise(c)
			c.awaitOutput("level", fmt.Sprintf("Feature level %d.", directory.MaxLevel))
			c.do("chat plant/line --ack accepted --as kai --app works")

			c.start("plant-1", old.build(t))
			c.awaitOutput("sites list", `offline .* now .*\(outdated\)`)
			c.awaitOutput("sites show plant --data plant-1", `state +offline`)
			c.retry("messages send plant/new local --as pia --app works --data plant-1")
			c.do("chat office --ack accepted --as pia --app works --data plant-1")
			c.do("inbox list --as kai --app works --data plant-1")
			c.awaitOutput("messages list plant/new --as kai --app works", "local")
			c.awaitOutput("sites show plant --data plant-1", "at the site: 1")
			c.awaitOutput("sites show plant", "for the site: 1")
			c.checkDisconnectAtSite()

			c.restart("plant-1", current(t))
			for _, room := range []string{"plant/line", "office"} {
				c.awaitOutput("messages list "+room+" --as kai --app works", "(?s)before.*hello")
			}
			c.exchangeWithSite("after")
			var site admin.SiteInfo
			if must(t, c.query("sites show plant", &site)); site.State != admin.SiteOnline || site.Outdated {
				t.Errorf("after its upgrade, the site is %+v", site)
			}
		})
	}
}

func clusterWithOldSite(t *testing.T, old release) *cluster {
	c := newCluster(t, old.build(t), "fra", "", "--app", "works")
	var added admin.AddedSite
	eventually(t, "the site's token", func() error { return c.query("sites add plant --apps works", &added) })
	addr := freeAddr(t)
	c.nodes["plant-1"] = &node{addr: addr}
	run(t, c.dir, c.cli.binary, "sites", "join", "--data", "plant-1", "--token", added.Tokens[0].Token, "--listen", addr, "--advertise", addr, "--no-run")
	c.start("plant-1", c.cli)
	c.awaitOutput("sites show plant --data plant-1", `(?s)ready for a cut +yes.*groups +group \d+\n$`)
	return c
}

// checkDisconnectAtSite requires that a disconnect in the cloud revokes a token at the site.
func (c *cluster) checkDisconnectAtSite() {
	c.t.Helper()
	send := "messages send plant/new hi --as eve --app works --data plant-1 --token " + c.do("token eve --app works")
	c.retry(send)
	backend := strings.TrimSpace(c.do("token backend --act-as-any --app works"))
	status, _ := c.post("/starling.api.v1.UserService/DisconnectUser", backend, map[string]string{"user": "eve"})
	// For the first 30 seconds the released node closes such a connection without giving a reason.
	if _, err := c.try(send); err == nil {
		c.t.Errorf("a send succeeds after the disconnect (status %d)", status)
	}
	c.do("messages send plant/new hi --as pia --app works --data plant-1")
}

// exchangeWithSite sends a message across the uplink in each direction, and reads it back.
func (c *cluster) exchangeWithSite(text string) {
	c.t.Helper()
	for room, node := range map[string]string{"plant/line": "fra-1", "office": "plant-1"} {
		flags := " --as kai --app works --data " + node
		c.retry("messages send " + room + " " + text + flags)
		c.awaitOutput("messages list "+room+flags, text)
	}
}

// awaitOutput repeats a command until its output matches a pattern.
func (c *cluster) awaitOutput(line, pattern string) {
	c.t.Helper()
	eventually(c.t, line, func() error {
		out, err := c.try(line)
		if err == nil && !regexp.MustCompile(pattern).MatchString(out) {
			err = fmt.Errorf("the output lacks %q:\n%s", pattern, out)
		}
		return err
	})
}

//go:build e2e && unix

package docs_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// guides are the tests that run the commands of the pages in docs/guide.
var guides = map[string]func(*testing.T, *document){
	"docs/guide/ai.md":              tryAI,
	"docs/guide/blocking.md":        blockUsers,
	"docs/guide/channels.md":        func(*testing.T, *document) {}, // no commands
	"docs/guide/early-delivery.md":  func(*testing.T, *document) {}, // no commands
	"docs/guide/email.md":           func(*testing.T, *document) {}, // web/e2e runs its command against Mailpit
	"docs/guide/external-users.md":  func(*testing.T, *document) {}, // no commands
	"docs/guide/support-widget.md":  func(*testing.T, *document) {}, // sdk/react/test/recipes runs it
	"docs/guide/calls.md":           func(*testing.T, *document) {}, // no commands
	"docs/guide/nearest.md":         func(*testing.T, *document) {}, // no commands
	"docs/guide/homes.md":           func(*testing.T, *document) {}, // no commands
	"docs/guide/locality.md":        tryLocality,
	"docs/guide/bots.md":            configureBots,
	"docs/guide/api-examples.md":    makeCalls,
	"docs/guide/chatai.md":          func(*testing.T, *document) {}, // no commands; TestExamples runs the bot
	"docs/guide/console.md":         func(*testing.T, *document) {}, // no commands; web/e2e tests the console
	"docs/guide/encryption.md":      encrypt,
	"docs/guide/delete-an-app.md":   func(*testing.T, *document) {}, // no commands
	"docs/guide/sign-in.md":         func(*testing.T, *document) {}, // no commands
	"docs/guide/revocation.md":      func(*testing.T, *document) {}, // no commands
	"docs/guide/erasure.md":         func(*testing.T, *document) {}, // no commands
	"docs/guide/attachments.md":     sendFiles,
	"docs/guide/clocks.md":          func(*testing.T, *document) {}, // no commands
	"docs/guide/cluster.md":         firstCluster,
	"docs/guide/cluster-secret.md":  func(*testing.T, *document) {}, // no commands; test/compat rotates the secret
	"docs/guide/disk-space.md":      func(*testing.T, *document) {}, // no commands; TestFullDisks follows the runbook
	"docs/guide/site-files.md":      func(*testing.T, *document) {}, // no commands
	"docs/guide/functions.md":       deployFunctions,
	"docs/guide/forecasting.md":     tryForecasts,
	"docs/guide/hardening.md":       harden,
	"docs/guide/profiles.md":        setProfiles,
	"docs/guide/production.md":      runInProduction,
	"docs/guide/push.md":            setUpPush,
	"docs/guide/region-failure.md":  loseARegion,
	"docs/guide/regions.md":         closeARegion,
	"docs/guide/dev-cluster.md":     showTheMesh,
	"docs/guide/doctor.md":          askTheDoctor,
	"docs/guide/monitoring.md":      watchAMesh,
	"docs/guide/operate.md":         operate,
	"docs/guide/run-a-node.md":      runANode,
	"docs/guide/sites.md":           addASite,
	"docs/guide/residency.md":       func(*testing.T, *document) {}, // see the tests of confine in test/mesh/regions
	"docs/guide/sso.md":             func(*testing.T, *document) {}, // see TestKeycloak in web/e2e
	"docs/guide/sizing.md":          measureSize,
	"docs/guide/search.md":          searchMessages,
	"docs/guide/sdks.md":            func(*testing.T, *document) {}, // no commands; the CI step of each SDK installs its package
	"docs/guide/offline.md":         func(*testing.T, *document) {}, // no commands; see sdk/conformance/offline
	"docs/guide/scaling.md":         func(*testing.T, *document) {}, // no commands; make e2e-k8s SCENARIO=autoscale tests the chart
	"docs/guide/backup.md":          backUp,
	"docs/guide/web-chat.md":        func(*testing.T, *document) {}, // no commands; web/e2e tests the page
	"docs/guide/bot-behavior.md":    func(*testing.T, *document) {}, // no commands
	"docs/guide/browsers.md":        letBrowsersIn,
	"docs/guide/messaging.md":       sendMessages,
	"docs/guide/rooms.md":           makeRooms,
	"docs/guide/webhooks.md":        tellBackends,
	"docs/guide/authentication.md":  makeAnApp,
	"docs/guide/knowledge.md":       addKnowledge,
	"docs/guide/bot-providers.md":   func(*testing.T, *document) {}, // no commands
	"docs/guide/bot-tools.md":       func(*testing.T, *document) {}, // no commands
	"docs/guide/mcp.md":             callMCP,
	"docs/guide/migration.md":       changeOver,
	"docs/guide/http-api.md":        speakJSON,
	"docs/guide/reverse-proxy.md":   func(*testing.T, *document) {}, // no commands; open fails if one is added and not run
	"docs/guide/streaming.md":       streamMessages,
	"docs/guide/team-chat.md":       func(*testing.T, *document) {}, // no commands; web/e2e plays a first day
	"docs/guide/threads.md":         followThreads,
	"docs/guide/troubleshooting.md": troubleshoot,
	"docs/guide/tutorial.md":        followTutorial,
	"docs/guide/recipes.md":         followTutorial,
	"docs/guide/livestream.md":      func(*testing.T, *document) {}, // sdk/react/test/recipes runs it
	"docs/guide/marketplace.md":     func(*testing.T, *document) {}, // sdk/react/test/recipes runs it
	"docs/guide/uplinks.md":         func(*testing.T, *document) {}, // no commands
	"docs/guide/usage.md":           priceUsage,
	"docs/guide/upgrade.md":         upgrade,

	"docs/guide/incoming-webhooks.md":     func(*testing.T, *document) {}, // no commands
	"docs/guide/end-to-end-encryption.md": func(*testing.T, *document) {}, // no commands; see sdk/react/test/e2ee
}

// TestGuides runs every command of every guide.
func TestGuides(t *testing.T) {
	pages, err := filepath.Glob("docs/guide/*.md")
	if err != nil || len(pages) < len(guides) {
		t.Fatalf("the guides are %q (%v), not those that are run", pages, err)
	}
	bin := t.TempDir() // the pages install the program, one for all
	t.Setenv("GOBIN", bin)
	t.Setenv("PATH", bin+string(os.PathListSeparator)+os.Getenv("PATH"))
	for _, page := range pages {
		t.Run(filepath.Base(page), func(t *testing.T) {
			t.Parallel()
			if guides[page] == nil {
				t.Fatalf("no test runs %s", page)
			}
			guides[page](t, open(t, page))
		})
	}
}

// installed installs the program as a page says, and returns an empty folder and what
// runs the page's commands in it, at as many ports that are free here.
func installed(t *testing.T, page *document, ports int) (dir string, here *strings.Replacer, run func(string) *terminal) {
	t.Helper()
	dir = t.TempDir()
	alone := fmt.Sprintf("export STARLING_HOME=%q\n", t.TempDir())
	here = portsFrom(freePorts(t, ports))
	install := page
	if page.blocks["install"] == nil { // the page links to the quick start
		install = parse(t, "docs/quickstart.md")
	}
	start(t, install.command(t, "install", 0)).end(t)
	return dir, here, func(name string) *terminal { return startIn(t, dir, alone+here.Replace(page.command(t, name, 0))) }
}

// runANode starts three nodes as the page says, at ports that are free here.
func runANode(t *testing.T, page *document) {
	dir, here, run := installed(t, page, 3)
	dev := run("dev")
	dev.wait(t, "chat lobby")
	dev.interrupt(t)
	for name, text := range files(t, page) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(here.Replace(text)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	check := run("check")
	check.end(t)
	check.wait(t, "node.yaml is valid: node fra-1 in fra")
	nodes := []*terminal{run("fra"), run("iad"), run("sin")}
	for _, n := range nodes {
		n.wait(t, "listens on")
	}
	healthy(t, func() *terminal { return run("health") })
	healthy(t, func() *terminal { return run("surely") })
	members := run("members")
	members.end(t)
	for _, id := range []string{"fra-1", "iad-1", "sin-1"} {
		members.wait(t, id)
	}
	awaitLinks(t, func() *terminal { return run("itself") }).end(t)
	run("token").end(t)
	run("issuer").end(t)
	issuers := run("issuers")
	issuers.end(t)
	issuers.wait(t, "https://login.example.com/jwks.json   chat")
	alice := run("chat")
	alice.say(t, "three of three")
	alice.wait(t, "three of three")
	bob := run("websocket")
	bob.say(t, "over TCP")
	alice.wait(t, "over TCP")
	bob.leave(t)
	advice := run("advise")
	advice.end(t)
	advice.wait(t, "not enough traffic")
	why := run("why")
	why.end(t)
	why.wait(t, "the region is a home region of the app")
	nodes[2].interrupt(t)
	alice.say(t, "two of three")
	alice.wait(t, "two of three")
	nodes[2] = run("sin")
	nodes[2].wait(t, "listens on")
	alice.leave(t)
	for _, n := range nodes {
		n.interrupt(t)
		if strings.Contains(n.text(), "edge-node:") {
			t.Errorf("a node that was stopped ends with an error:\n%s", n.text())
		}
	}
}

// firstCluster makes the cluster of the page, at a port that is free here.
func firstCluster(t *testing.T, page *document) {
	_, _, run := installed(t, page, 1)
	run("init").end(t)
	run("drawer").end(t)
	nodes := []*terminal{run("fra")}
	nodes[0].wait(t, "member alive")
	run("token").end(t)
	for i, name := range []string{"joins", "third"} {
		if i == 1 {
			run("another").end(t)
		}
		n := run(name)
		n.wait(t, "link up")
		nodes = append(nodes, n)
	}
	members := run("members")
	members.end(t)
	for _, id := range []string{"fra-1", "iad-1", "iad-2"} {
		members.wait(t, id)
	}
	show := run("show")
	show.end(t)
	show.wait(t, "region   iad")
	run("room").end(t)
	alice := run("chat")
	alice.say(t, "three of three")
	alice.wait(t, "three of three")
	alice.leave(t)
	region := run("region")
	region.end(t)
	region.wait(t, "certificates for region sin")
	run("invite").end(t)
	nodes = append(nodes, run("sin"))
	nodes[3].wait(t, "link up")
	run("groups").end(t)
	rule := run("rule")
	rule.end(t)
	rule.wait(t, "sin")
	check := run("netcheck")
	check.end(t)
	check.wait(t, "iad-1")
	nodes[2].interrupt(t)
	nodes[2] = run("outbound")
	nodes[2].wait(t, "link up")
	run("fifth").end(t)
	nodes = append(nodes, run("spare"))
	votes(t, func() *terminal { return run("voter") })
	drained := run("drain")
	drained.end(t)
	drained.wait(t, "iad-2: left")
	nodes[2].end(t)
	nodes[2] = run("third")
	nodes[2].wait(t, "link up")
	revoked := run("revoke")
	revoked.end(t)
	revoked.wait(t, "revoked")
	nodes[2].wait(t, "revoked") // it was told so, or found its links cut
	run("rotate").end(t)
	for _, n := range nodes {
		n.interrupt(t)
	}
}

// loseARegion kills the nodes of a region and goes on without them.
func loseARegion(t *testing.T, page *document) {
	_, _, run := installed(t, page, 1)
	mesh := run("mesh")
	mesh.wait(t, "chat lobby")
	alice := run("alice")
	alice.say(t, "before")
	alice.wait(t, "before")
	copied := regexp.MustCompile(`(?m)^[01] .* fra-1@(\d+) .* iad-\d@(\d+)`)
	for late := time.Now().Add(patience); ; time.Sleep(again) {
		groups := run("groups")
		groups.end(t)
		there := copied.FindAllStringSubmatch(groups.text(), -1)
		if len(there) == 2 && !slices.ContainsFunc(there, func(m []string) bool { return m[1] != m[2] }) {
			break
		}
		if time.Now().After(late) {
			t.Fatalf("not all groups have a copy elsewhere: %s", groups.text())
		}
	}
	plan := run("explain")
	plan.end(t)
	plan.wait(t, "learners  iad-")
	kill := page.command(t, "kill", 0)
	for _, node := range []string{"fra-1", "fra-2", "fra-3"} {
		kill = strings.Replace(kill, "PID", mesh.pid(t, node), 1)
	}
	start(t, kill).end(t)
	recover := run("recover")
	recover.end(t)
	if n := strings.Count(recover.text(), "is the only voter"); n != 2 {
		t.Errorf("%d groups of 2 are recovered: %s", n, recover.text())
	}
	alice.say(t, "after")
	alice.wait(t, "the room was recovered or restored")
	alice.wait(t, "2  alice: after")
	alice.leave(t)
	run("settle").end(t)
	whole := regexp.MustCompile(`(?m)(^[01] .* iad-1@\d+ iad-2@\d+ iad-3@\d+.*\n){2}`)
	for late := time.Now().Add(patience); ; time.Sleep(again) {
		groups := run("groups")
		if groups.end(t); whole.MatchString(groups.text()) {
			break
		}
		if time.Now().After(late) {
			t.Fatalf("the recovered groups are not on three disks: %s", groups.text())
		}
	}
	run("recovered").end(t)
	mesh.interrupt(t)
}

// backUp loses a mesh, and gets its rooms back in another one.
func backUp(t *testing.T, page *document) {
	_, _, run := installed(t, page, 0)
	mesh := run("mesh")
	mesh.wait(t, "chat lobby")
	alice := run("chat")
	alice.say(t, "before the backup")
	alice.wait(t, "before the backup")
	run("create").end(t)
	alice.say(t, "and after it")
	alice.wait(t, "and after it")
	alice.leave(t)
	again := run("again")
	again.end(t)
	again.wait(t, "added 1 event from 1 room")
	verify := run("verify")
	verify.end(t)
	verify.wait(t, "is intact")
	spare := run("spare")
	spare.wait(t, "chat lobby")
	rehearse := run("rehearse")
	rehearse.end(t)
	rehearse.wait(t, "rehearsal: the cluster rehearses a restore")
	rehearse.wait(t, "and after it")
	spare.interrupt(t)
	mesh.interrupt(t)
	run("lose").end(t)
	mesh = run("other")
	mesh.wait(t, "chat lobby")
	restore := run("restore")
	restore.end(t)
	restore.wait(t, "2 events")
	export := run("export")
	export.end(t)
	dense(t, export.text(), "before the backup", "and after it")
	run("key").end(t)
	mesh.interrupt(t)
}

// votes asks for a node until it votes in all groups of its region.
func votes(t *testing.T, ask func() *terminal) {
	t.Helper()
	for late := time.Now().Add(patience); ; time.Sleep(again) {
		x := ask()
		<-x.ended                                                               // it may be unknown yet
		if regexp.MustCompile(`(?m)^voter +(\d+ )*2\b`).MatchString(x.text()) { // it may also vote in other regions' groups
			return
		}
		if time.Now().After(late) {
			t.Fatalf("iad-3 does not vote: %s", x.text())
		}
	}
}

// healthy asks for the health of a node until it is ready, and looks for each
// figure of the answer in HACKING.md.
func healthy(t *testing.T, ask func() *terminal) {
	t.Helper()
	for late := time.Now().Add(patience); ; time.Sleep(again) {
		x := ask()
		x.end(t)
		answer := map[string]any{}
		text := x.text()
		if i := strings.Index(text, "{"); i >= 0 { // curl shows its progress before
			if err := json.NewDecoder(strings.NewReader(text[i:])).Decode(&answer); err != nil {
				t.Fatalf("%v: %s", err, text)
			}
		}
		if answer["ready"] == true {
			for field := range answer {
				want(t, read(t, "HACKING.md"), "\n| `"+field+"` | ")
			}
			return
		}
		if time.Now().After(late) {
			t.Fatalf("the node is not ready: %s", text)
		}
	}
}

// files returns the files that a page tells to save, by name.
func files(t *testing.T, page *document) map[string]string {
	t.Helper()
	all := map[string]string{}
	for _, m := range regexp.MustCompile("(?s)<!-- file: (\\S+) -->\n```\\w+\n(.*?\n)```").FindAllStringSubmatch(read(t, page.name), -1) {
		all[m[1]] = m[2]
	}
	if len(all) == 0 {
		t.Fatalf("%s has no files", page.name)
	}
	return all
}

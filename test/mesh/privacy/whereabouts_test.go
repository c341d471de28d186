package privacy_test

import (
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/geo"
	push "github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/feature/push/pushtest"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Names of markers; see markedRoom.
var (
	// neverStored are only in memory, in any room. A claimed text is kept only for an encrypted message,
	// and reasoning only in an app without pre-send hooks.
	neverStored = strings.Fields("appendthought claim live reasoning search signal thought")
	// leftOut would be stored in another room than their own, so a restricted room's are stored nowhere.
	leftOut = strings.Fields("acceptedlater note scheduled")
	// seenByNodes are not encrypted in an encrypted room, as SECURITY.md says.
	seenByNodes = strings.Fields("claim framereaction member note picture reaction setting settingname title topic")
)

// remainsAfterErasure has the markers that may outlast their author, by the row of the erasure guide's
// table that says so, with the places that may have them.
var remainsAfterErasure = map[string]struct{ markers, places string }{
	"Placeholders":     {"settingname", "."},
	"Function state":   {"fetched noted", "."},
	"Results of calls": {"call", "."},
	"Files":            {"file filename framefile importfile unsent upload", "folder$"},
}

// maxRemainsRows is the length of that table. A new kind of copy must be deleted instead of being listed.
const maxRemainsRows = 29

// copyingFunction copies messages to its log, its state and a failure.
const copyingFunction = `
export function beforeSend(message) { console.log(JSON.stringify(message)) }
export async function onMessage(message, ctx) {
  console.log(message.content)
  if (message.content.includes("notedqz")) await ctx.state.set("note", message.content)
  if (message.content.includes("broadcastqz")) throw new Error(message.content)
}
export async function onCall(input, ctx) { await ctx.state.delete("none"); await ctx.send("called"); return input }
export default { async fetch(request, ctx) { await ctx.state.set("body", await request.text()); return new Response("") } }`

// whereabouts is a cluster in which all requests enter at iad-1, which has the inboxes and the app's
// own rooms. It may serve the restricted rooms, but not store them.
type whereabouts struct {
	*simcluster.StateWorld
	homes   e2eeWorld
	session *simcluster.Asker // mira's
	sends   int
	logs    simcluster.SyncBuffer

	written         map[string]bool // the names of all markers
	markedFields    map[protoreflect.FullName]bool
	markedArguments map[string]bool
}

// A marker is written through every operation and frame that accepts a room's content. Whatever the
// features copy, and wherever the replicas move, it is only on the disks that may have it.
func TestTextIsOnlyWhereItMayBe(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := startWhereabouts(t)
		defer w.Close()
		defer func() { simcluster.CloseAll(w.homes.Clients...) }()
		open, restricted, vault := w.fill("open", "lobby"), w.fill("eu", "eu/ward"), w.fill("site", "plant/vault/log")
		encrypted := w.fillEncrypted()
		w.checkEveryPathMarked()
		w.readEverywhere(open.name)
		w.readEverywhere(restricted.name)
		_ = w.session.Conn.CloseWithError(0, "")
		time.Sleep(time.Minute) // for inboxes, webhooks, push, mails and the index

		open.expectRefused()
		for _, r := range []*markedRoom{restricted, vault} {
			r.expectRefused("ScheduleMessage", "cannot schedule", "permission_denied", "permission_denied")
		}
		check := func(when string, permitted ...string) {
			found := w.searchDisks()
			if places := open.places(found, "preview"); !slices.Contains(places, simcluster.PlantBox+" history") {
				t.Errorf("%s, the site's cache lacks a message that is in %q", when, places)
			}
			open.expectAllAt(when, found, "iad-1", neverStored)
			restricted.expectOnlyAt(when, found, permitted...)
			restricted.expectAllAt(when, found, permitted[len(permitted)-1], slices.Concat(neverStored, leftOut))
			vault.expectOnlyAt(when, found, simcluster.PlantBox)
			vault.expectAllAt(when, found, simcluster.PlantBox, slices.Concat(neverStored, leftOut))
			encrypted.expectOnly(when, found, seenByNodes)
		}
		first, second := w.voterOf(restricted.name), "lhr-1"
		if first == second {
			second = "lhr-2"
		}
		check("at first", first)
		w.checkPassedOn(encrypted)
		w.checkMailed(open, restricted, vault, encrypted)

		w.replaceVoter(restricted.name, first, second)
		w.closeRegion("lhr")
		check("after the closure", first, second, "fra-1")

		simcluster.EraseUser(t, simcluster.Operating{World: w.World}, "mira")
		w.checkErased(w.searchDisks(), open, restricted, vault, encrypted)
	})
}

func startWhereabouts(t *testing.T) *whereabouts {
	w := &whereabouts{
		StateWorld: simcluster.PrepareStateWorld(t, "iad", "lhr", "lhr", "fra"), written: map[string]bool{},
		markedFields: map[protoreflect.FullName]bool{}, markedArguments: map[string]bool{},
	}
	w.Survive, w.Log = geo.SurviveNone, slog.NewTextHandler(&w.logs, &slog.HandlerOptions{Level: slog.LevelDebug})
	w.StartAll()
	w.homes = enableE2EE(&simcluster.HomesWorld{World: w.World})
	w.AddSite("plant", 1, "demo")
	w.Add("lhr", "allow=fra,lhr")
	w.Add("plant", "allow=plant")
	ok(t, w.Put("eu/*", "lhr", "transit", "allow=fra,lhr"))
	ok(t, w.Put("dm/4/mira/odo", "lhr"))
	ok(t, w.Put("*", "iad"))
	w.Call("SetRule", `{"app":"demo","first":true,
		"rule":{"pattern":"plant/vault/*","homes":["plant"],"allow":["plant"],"transit":true}}`)
	w.addFeatures()
	time.Sleep(15 * time.Second) // for the site's group
	token, err := edge.Mint(w.Key, edge.Claims{User: "mira", Expires: time.Now().Add(time.Hour)})
	ok(t, err)
	w.session = w.Asker(&wire.Hello{Token: token})
	w.Call("CreateRoom", `{"room":"shed","access":"ACCESS_GROUP","actAs":"odo","members":["mira"]}`)
	return w
}

// addFeatures turns on all that reads or copies messages.
func (w *whereabouts) addFeatures() {
	w.Web.HandleFunc("backend.test/check", func(response http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(&w.Hooked, r.Body)
		_, _ = io.WriteString(response, `{"action":"accept"}`)
	})
	w.Call("UpdateApp", `{"app":"demo","settings":{"calls":true,"linkPreviews":true,"chatPage":true}}`)
	w.Call("SetHook", `{"hook":{"name":"events","kind":"HOOK_KIND_WEBHOOK","url":"https://backend.test/events"}}`)
	w.Call("SetHook", `{"hook":{"name":"away","kind":"HOOK_KIND_WEBHOOK",
		"url":"https://backend.test/events","events":["offline"]}}`)
	w.Call("SetHook", `{"hook":{"name":"check","kind":"HOOK_KIND_BEFORE_SEND",
		"url":"https://backend.test/check","withinMs":1000,"closed":true}}`)
	w.Call("ConfigurePush", `{"webpush":{"subject":%q}}`, pushtest.Subject)
	d := w.Providers.NewDevice(push.WebPush)
	w.Call("RegisterPushDevice", `{"user":"odo","device":"laptop","provider":"webpush","address":%q,"p256dh":%q,"auth":%q}`,
		d.Address, d.P256dh, d.Auth)
	w.SetUpMissedMail(20 * time.Second)
	w.VerifyEmails("odo")
	w.PutBot(admin.Bot{Name: "clerk"})
	w.DeploySpec("demo", "notes", admin.FunctionSpec{
		Filename: "notes.js", Source: []byte(copyingFunction), Rooms: []string{admin.AllFunctionRooms},
	})
	mira := admin.AdministratorArgs{App: "demo", User: "mira"}
	ok(w.T, errOf(admin.AddAdministrator.Call(w.T.Context(), w.ServerOf("demo"), mira)))
}

func (w *whereabouts) room(tag, name string) *markedRoom {
	vars := map[string]string{"ROOM": name, "SEQ": "1", "STREAM": "1", "FILE": strings.Repeat("0", 64)}
	return &markedRoom{whereabouts: w, tag: tag, name: name, vars: vars}
}

func (w *whereabouts) fill(tag, name string) *markedRoom {
	r := w.room(tag, name)
	r.create()
	r.writeAll()
	return r
}

// fillEncrypted writes to a direct room that was converted after iad-1 had sent to it.
func (w *whereabouts) fillEncrypted() *markedRoom {
	r := w.room("mls", room.DirectID("mira", "odo"))
	r.vars["PAST"] = time.Now().UTC().Format(time.RFC3339)
	odo := w.homes.device(1, "odo")
	w.homes.device(1, "mira")
	for range 2 {
		w.Call("SendMessage", `{"room":%q,"actAs":"mira","content":"plain"}`, r.name)
	}
	r.vars["SEQ"] = w.Call("SendMessage", `{"room":%q,"actAs":"mira","content":"plain"}`, r.name)["seq"]
	odo.sends("", conversion(r.name))
	simcluster.CloseAll(w.homes.Clients...)
	time.Sleep(time.Second)
	r.writeAll()
	return r
}

// readEverywhere fills the caches of a forbidden region and of the site.
func (w *whereabouts) readEverywhere(name string) {
	for _, node := range []string{"iad-1", simcluster.PlantBox} {
		odo := w.homes.SignIn(w.PeerIndex(node), edge.Claims{User: "odo"})
		for _, e := range w.Events(odo, name) {
			for _, id := range regexp.MustCompile(`"file_id":"(\w+)"`).FindAllStringSubmatch(fmt.Sprint(e.Detail), -1) {
				_, _ = simcluster.Download(odo, name, id[1]) // the import names a file that it has not sent
			}
		}
		simcluster.LastOf(w.T, odo, "odo", name)
	}
	w.Call("ListReports", `{}`)
}

func (w *whereabouts) voterOf(name string) string {
	group, err := w.First().GroupOf("demo", name)
	ok(w.T, err)
	return w.Plan(group).Voters[0]
}

func (w *whereabouts) replaceVoter(name, from, to string) {
	group, err := w.First().GroupOf("demo", name)
	ok(w.T, err)
	simcluster.OperateFirst(w.World, admin.ReplaceReplica, admin.ReplaceReplicaArgs{Group: group, Old: from, New: to})
	w.homes.Expect(to, func() string { return strings.Join(w.First().VotersOf(group), " ") })
}

func (w *whereabouts) closeRegion(region string) {
	for start := time.Now(); time.Since(start) < 5*time.Minute; time.Sleep(2 * time.Second) {
		if simcluster.OperateFirst(w.World, admin.CloseRegion, admin.CloseRegionArgs{Region: region}).Done {
			time.Sleep(30 * time.Second) // for the files
			return
		}
	}
	w.T.Fatalf("region %s does not close", region)
}

// places returns where a room's marker of a name was found.
func (r *markedRoom) places(found simcluster.Sightings, name string) []string {
	return found["msg."+r.tag+name]
}

func (r *markedRoom) names() []string { return slices.Sorted(maps.Keys(r.written)) }

func (r *markedRoom) expectOnlyAt(when string, found simcluster.Sightings, nodes ...string) {
	for _, name := range r.names() {
		for _, place := range r.places(found, name) {
			if !slices.Contains(nodes, strings.Fields(place)[0]) {
				r.T.Errorf("%s, the %s of %s has leaked to %s", when, name, r.name, place)
			}
		}
	}
}

// expectAllAt proves that the writes and the search work.
func (r *markedRoom) expectAllAt(when string, found simcluster.Sightings, node string, except []string) {
	for _, name := range r.names() {
		places := r.places(found, name)
		isThere := slices.ContainsFunc(places, func(place string) bool { return strings.HasPrefix(place, node+" ") })
		if staysBehind := name == "unsent" || name == "upload"; staysBehind { // a file is replicated once it is sent
			isThere = len(places) > 0
		}
		if isThere == slices.Contains(except, name) {
			r.T.Errorf("%s, the %s of %s is at %q; want it at %s: %t", when, name, r.name, places, node, !isThere)
		}
	}
}

func (r *markedRoom) expectOnly(when string, found simcluster.Sightings, names []string) {
	for _, name := range r.names() {
		if places := r.places(found, name); len(places) > 0 && !slices.Contains(names, name) {
			r.T.Errorf("%s, the %s of %s has leaked to %q", when, name, r.name, places)
		}
	}
}

// expectRefused checks that each failed request matches one of the texts, in order.
func (r *markedRoom) expectRefused(texts ...string) {
	if !slices.EqualFunc(r.refused, texts, strings.Contains) {
		r.T.Errorf("for %s, want refusals with %q, got:\n%s", r.name, texts, strings.Join(r.refused, "\n"))
	}
}

// checkPassedOn checks what hooks, functions, the model and the nodes' logs have received.
func (w *whereabouts) checkPassedOn(encrypted *markedRoom) {
	found := simcluster.Sightings{}
	found.Scan("hook", w.Hooked.Take())
	found.Scan("function", w.FunctionLog("notes"))
	found.Scan("model", fmt.Sprint(w.LastPrompt()))
	encrypted.expectOnly("at first", found, seenByNodes)
	if places := found["msg.opencontent"]; !slices.Contains(places, "hook") || !slices.Contains(places, "function") {
		w.T.Errorf("a plain room's text has reached only %q", places)
	}
	if marker := simcluster.MarkerText.FindString(w.logs.Take()); marker != "" {
		w.T.Errorf("a node has logged %s", marker)
	}
}

func (w *whereabouts) checkErased(found simcluster.Sightings, rooms ...*markedRoom) {
	rows, allowed := readRemainsTable(w.T), map[string]*regexp.Regexp{}
	if len(rows) > maxRemainsRows {
		w.T.Errorf("the table of the erasure guide has grown from %d to %d rows", maxRemainsRows, len(rows))
	}
	for row, remains := range remainsAfterErasure {
		if !slices.Contains(rows[row].ways, "user") {
			w.T.Errorf("the erasure guide does not say that %s remain after an erasure", row)
		}
		for _, name := range strings.Fields(remains.markers) {
			allowed[name] = regexp.MustCompile(remains.places)
		}
	}
	for _, r := range rooms {
		for _, name := range r.names() {
			for _, place := range r.places(found, name) {
				// A webhook is the author of what is posted to it.
				remains := name == "posted" || allowed[name] != nil && allowed[name].MatchString(place)
				hasNoReplica := strings.HasPrefix(place, "lhr") && strings.HasSuffix(place, "disk")
				if !remains || hasNoReplica {
					w.T.Errorf("after the erasure, the %s of %s is still on %s", name, r.name, place)
				}
			}
		}
	}
}

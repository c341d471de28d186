//go:build e2e

package main

import (
	"crypto/sha256"
	"fmt"
	"image"
	"image/png"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/fstest"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/importer"
)

// importTrial imports generated Slack exports. A user's Slack ID is the username.
type importTrial struct {
	*testing.T
	home string
}

const (
	trialUsers = `{"id":"ann","name":"ann"},{"id":"bob","name":"bob"},{"id":"cy","name":"cy"}`
	trialDay   = "/2023-11-14.json"
)

func slackChannel(name, members, more string) string {
	return fmt.Sprintf(`{"name":%q,"created":1600000000,"creator":"ann","members":["%s"]%s}`, name, strings.ReplaceAll(members, " ", `","`), more)
}

// slackPost returns a message of some hours after the first.
func slackPost(hour int, user, text, more string) string {
	return fmt.Sprintf(`{"ts":"%d.000100","user":%q,"text":%q%s}`, 1700000000+3600*hour, user, text, more)
}

func slackReaction(user string) string {
	return `,"reactions":[{"name":"tada","users":["` + user + `"]}]`
}

func (m importTrial) export(lists map[string][]string) string {
	files, folder := fstest.MapFS{"users.json": {Data: []byte("[" + trialUsers + "]")}}, m.TempDir()
	for name, entries := range lists {
		files[name] = &fstest.MapFile{Data: []byte("[" + strings.Join(entries, ",") + "]")}
	}
	if err := os.CopyFS(folder, files); err != nil {
		m.Fatal(err)
	}
	return folder
}

func (m importTrial) do(args ...string) string { return output(m.T, m.home, "", args...) }

func (m importTrial) try(args ...string) string {
	var out, problems strings.Builder
	run(m.Context(), append([]string{"--home", m.home}, args...), strings.NewReader(""), &out, &problems)
	return out.String() + problems.String()
}

// load imports an export. The dry run must predict its events, and another run must add none.
func (m importTrial) load(export string, flags ...string) {
	m.Helper()
	args := slices.Clip(append([]string{"import", export, "--json"}, flags...))
	plan := lines[importer.Plan](m.T, m.do(append(args, "--dry-run")...))[0]
	first, second := lines[importer.Result](m.T, m.do(args...))[0], lines[importer.Result](m.T, m.do(args...))[0]
	if first.Events != plan.New || second.Events != 0 {
		m.Errorf("planned %d events, imported %d, and then %d", plan.New, first.Events, second.Events)
	}
}

func (m importTrial) messages(room string) []cli.ExportedEvent {
	return slices.DeleteFunc(lines[cli.ExportedEvent](m.T, m.do("messages", "list", room, "--json")), func(e cli.ExportedEvent) bool {
		return e.Kind != "message" || e.Text == ""
	})
}

// state describes a room's members and messages.
func (m importTrial) state(room string) string {
	var all []string
	shown := lines[admin.RoomShown](m.T, m.do("rooms", "show", room, "--json"))[0]
	for _, p := range shown.People {
		all = append(all, p.User+"="+p.Role)
	}
	for _, s := range shown.Settings {
		if s.Name == "topic" {
			all = append(all, s.Value)
		}
	}
	for _, e := range m.messages(room) {
		text := e.User + ": " + e.Text
		if slices.Contains(shown.Pinned, e.Seq) {
			text += " pinned"
		}
		if e.Fold != nil {
			text += strings.Repeat(" reaction", len(e.Fold.Reactions)) + strings.Repeat(" reply", e.Fold.Replies)
		}
		all = append(all, text)
	}
	return strings.Join(all, ", ")
}

func (m importTrial) want(room, state string) {
	m.Helper()
	if got := m.state(room); got != state {
		m.Errorf("room %s has\n%s, want\n%s", room, got, state)
	}
}

func TestImportLaterExport(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	startMesh(t, home, t.TempDir(), "--regions", "fra")
	for name, test := range map[string]func(importTrial){
		"unused": importTrial.unusedRooms, "used": importTrial.usedRooms, "channels": importTrial.changedChannels, "downloads": importTrial.downloads,
		"generated": importTrial.generatedIDs, "successor": importTrial.reusedName, "threads": importTrial.deletedRoots,
		"mattermost": importTrial.renamedInMattermost, "missing": importTrial.missingReply,
	} {
		t.Run(name, func(t *testing.T) { test(importTrial{t, home}) })
	}
}

func (m importTrial) unusedRooms() {
	const pinned = `,"pinned_to":["C1"]`
	earlier := m.export(map[string][]string{
		"channels.json":   {slackChannel("hall", "ann bob", `,"topic":{"value":"old"}`)},
		"hall" + trialDay: {slackPost(0, "ann", "one", slackReaction("bob")+pinned), slackPost(1, "bob", "tow", ""), slackPost(2, "bob", "oops", "")},
	})
	later := m.export(map[string][]string{
		"channels.json": {slackChannel("hall", "bob cy", `,"topic":{"value":"new"}`)},
		"hall" + trialDay: {
			slackPost(0, "ann", "one", ""), slackPost(1, "bob", "two", slackReaction("cy")+pinned),
			slackPost(3, "cy", "yes", `,"thread_ts":"1700000000.000100"`), slackPost(4, "cy", "three", ""),
		},
	})
	const want = "bob=owner, cy=member, new, ann: one reply, bob: two pinned reaction, cy: three"
	m.load(later, "--room-prefix", "alone-")
	m.want("alone-hall", want)
	m.load(earlier, "--room-prefix", "both-")
	for _, export := range []string{later, earlier} { // the earlier one undoes nothing
		m.load(export, "--room-prefix", "both-", "--delete-missing")
		m.want("both-hall", want)
	}
	if alone, both := m.messages("alone-hall")[2].TS, m.messages("both-hall")[2].TS; alone != both {
		m.Errorf("the new message has the time %d, want %d", both, alone)
	}
}

// The export of a period lacks the replies in older threads.
func (m importTrial) missingReply() {
	export := func(posts ...string) string {
		return m.export(map[string][]string{"channels.json": {slackChannel("hall", "ann", "")}, "hall" + trialDay: posts})
	}
	before, after := slackPost(1, "ann", "before", ""), slackPost(3, "ann", "after", "")
	m.load(export(slackPost(0, "ann", "root", ""), before, slackPost(2, "bob", "the\nanswer", `,"thread_ts":"1700000000.000100"`), after), "--room-prefix", "p-")
	period := export(before, after)
	row := fmt.Sprintf("TEXT p-hall %d 2023-11-15T00:13:20Z bob the answer", m.messages("p-hall")[1].Seq+1)
	for _, flag := range []string{"--delete-missing", "--delete-missing=false"} {
		if out := m.do("import", period, "--room-prefix", "p-", "--dry-run", flag); !strings.Contains(strings.Join(strings.Fields(out), " "), row) {
			m.Errorf("the dry run with %s lacks %q:\n%s", flag, row, out)
		}
	}
	if out := m.do("import", period, "--room-prefix", "p-"); !strings.Contains(out, "--delete-missing deletes them (1)") {
		m.Errorf("the import prints %s", out)
	}
	stays := func() bool { return strings.Contains(m.do("export", "p-hall", "--json"), "answer") }
	if !stays() {
		m.Error("the reply was deleted without --delete-missing")
	}
	if m.load(period, "--room-prefix", "p-", "--delete-missing"); stays() {
		m.Error("the reply stays despite --delete-missing")
	}
}

func (m importTrial) usedRooms() {
	lists := map[string][]string{
		"users.json":    {trialUsers, `{"id":"dee","name":"dee"},{"id":"eve","name":"eve","real_name":"Eve E"}`},
		"channels.json": {slackChannel("used", "ann bob cy dee eve", "")},
		"dms.json":      {`{"id":"D1","members":["ann","dee"]}`},
		"D1" + trialDay: {slackPost(0, "ann", "hi", "")},
		"used" + trialDay: {
			slackPost(0, "ann", "deleted", ""), slackPost(1, "ann", "draft", slackReaction("bob")), slackPost(2, "eve", "erased", ""), slackPost(3, "dee", "bye", ""),
		},
	}
	m.load(m.export(lists))
	old := m.messages("used")
	m.do("messages", "recall", "used", fmt.Sprint(old[0].Seq))
	m.do("messages", "edit", "used", fmt.Sprint(old[1].Seq), "edited here", "--as", "ann")
	m.do("messages", "react", "used", fmt.Sprint(old[1].Seq), "🎉", "--undo", "--as", "bob")
	m.do("rooms", "kick", "used", "cy")
	m.do("rooms", "set", "used", "topic", "set here")
	m.do("users", "erase", "eve", "--yes")
	m.do("messages", "send", "used", "live", "--as", "bob")

	lists["users.json"][1] = strings.ReplaceAll(lists["users.json"][1], "}", `,"deleted":true}`)
	lists["dms.json"] = append(lists["dms.json"], `{"id":"D2","members":["ann","bob"]}`)
	lists["D1"+trialDay], lists["D2"+trialDay] = append(lists["D1"+trialDay], slackPost(4, "dee", "ho", "")), lists["D1"+trialDay]
	lists["used"+trialDay] = []string{
		slackPost(0, "ann", "revived", ""), slackPost(1, "ann", "edited there", slackReaction("bob")), slackPost(2, "eve", "revived", ""), slackPost(3, "dee", "bye", ""),
		slackPost(4, "eve", "erased too", ""), slackPost(5, "dee", "new", slackReaction("eve")),
	}
	m.load(m.export(lists))
	m.want("used", "ann=owner, bob=member, set here, ann: edited here, dee: bye, bob: live, dee: new")
	if events := m.do("export", "used", "--json"); strings.Contains(events, "revived") || !strings.Contains(events, `"original_ts":1700018000000`) {
		m.Errorf("the room has %s", events)
	}
	if direct, profile := m.messages("dm/3/ann/dee"), m.try("users", "show", "eve"); len(direct) != 2 || strings.Contains(profile, "Eve E") {
		m.Errorf("the deactivated user has the messages %v, and the erased one the profile %s", direct, profile)
	}
}

func (m importTrial) changedChannels() {
	first, second := slackPost(0, "ann", "first", ""), slackPost(2, "ann", "second", "")
	lists := map[string][]string{}
	for _, name := range []string{"closed", "vanished", "deleted", "old"} {
		lists["channels.json"], lists[name+trialDay] = append(lists["channels.json"], slackChannel(name, "ann", "")), []string{first}
	}
	m.load(m.export(lists), "--room-prefix", "c-")
	m.load(m.export(lists), "--room-prefix", "c-other-")
	m.do("rooms", "join", "c-closed", "--as", "bob")
	m.do("rooms", "delete", "c-deleted", "--yes")
	m.do("messages", "send", "c-taken", "ours", "--as", "bob")
	m.load(m.export(map[string][]string{
		"channels.json":     {slackChannel("deleted", "ann", ""), slackChannel("renamed", "ann", "")},
		"groups.json":       {slackChannel("closed", "ann", ""), slackChannel("taken", "ann", "")},
		"closed" + trialDay: {first, second}, "deleted" + trialDay: {first, second}, "taken" + trialDay: {second},
		"renamed" + trialDay: {first, slackPost(1, "ann", "", `,"subtype":"channel_name","old_name":"old"`), second},
	}), "--room-prefix", "c-")
	m.want("c-closed", "ann=owner, ann: first, ann: second")
	m.want("c-old", "ann=owner, ann: first, ann: second")
	m.want("c-taken", "bob: ours")
	m.wantPublic(map[string]bool{"c-closed": false, "c-vanished": false, "c-old": true, "c-other-vanished": true})
}

func (m importTrial) renamedInMattermost() {
	const export = `{"type":"version","version":1}
{"type":"channel","channel":{"team":"t","name":"hall","type":"O"}}
{"type":"channel","channel":{"team":"t","name":%[1]q,"type":%[2]q}}
{"type":"user","user":{"username":"ann","teams":[{"name":"t","channels":[{"name":"hall"},{"name":%[1]q}]}]}}
{"type":"post","post":{"team":"t","channel":"hall","user":"ann","message":"first","create_at":1700000000000}}
{"type":"post","post":{"team":"t","channel":%[1]q,"user":"ann","message":"first","create_at":1700000001000}}`
	load := func(prefix, name, kind string) {
		path := filepath.Join(m.TempDir(), "import.jsonl")
		if err := os.WriteFile(path, fmt.Appendf(nil, export, name, kind), 0o600); err != nil {
			m.Fatal(err)
		}
		m.load(path, "--room-prefix", prefix)
	}
	load("m-", "old", "O")
	load("m-other-", "old", "O")
	load("m-", "new", "P")
	m.want("m-t/new", "ann=owner, ann: first")
	m.wantPublic(map[string]bool{"m-t/old": false, "m-t/new": false, "m-t/hall": true, "m-other-t/old": true})
}

// wantPublic checks in which rooms bob can read the first message, after he has tried to join.
func (m importTrial) wantPublic(rooms map[string]bool) {
	m.Helper()
	token := strings.TrimSpace(m.do("token", "bob"))
	for room, want := range rooms {
		m.try("rooms", "join", room, "--token", token)
		if reads := strings.Contains(m.try("messages", "list", room, "--token", token), "ann: first"); reads != want {
			m.Errorf("an outsider reads %s: %v", room, reads)
		}
	}
}

// roomsOf returns the IDs that an export's channels get, in the order of their names.
func (m importTrial) roomsOf(export, prefix string) (ids []string) {
	for _, r := range lines[importer.Plan](m.T, m.do("import", export, "--room-prefix", prefix, "--dry-run", "--json"))[0].Access {
		ids = append(ids, r.ID)
	}
	return ids
}

func (m importTrial) generatedIDs() {
	hall, first := slackChannel("hall", "ann", ""), slackPost(0, "ann", "first", "")
	m.load(m.export(map[string][]string{"channels.json": {hall}}), "--room-prefix", "g-")
	m.do("messages", "send", "g-a", "ours", "--as", "bob")
	m.do("messages", "send", "g-b", "ours", "--as", "bob")
	earlier := m.export(map[string][]string{
		"channels.json": {slackChannel("a", "ann", ""), slackChannel("b", "ann", ""), slackChannel("c", "ann cy", ""), hall},
		"a" + trialDay:  {first}, "b" + trialDay: {first}, "c" + trialDay: {first},
	})
	m.load(earlier, "--room-prefix", "g-")
	ids := m.roomsOf(earlier, "g-")
	m.do("rooms", "invite", ids[0], "bob", "--as", "ann")
	m.load(m.export(map[string][]string{
		"users.json":         {`{"id":"ann","name":"ann"},{"id":"cy","name":"cy","deleted":true}`},
		"channels.json":      {hall, slackChannel("renamed", "ann", "")},
		"renamed" + trialDay: {first, slackPost(1, "ann", "", `,"subtype":"channel_name","old_name":"b"`), slackPost(2, "ann", "second", "")},
	}), "--room-prefix", "g-")
	m.want(ids[1], "ann=owner, ann: first, ann: second")
	m.wantPublic(map[string]bool{ids[0]: false, ids[1]: true, "g-c": false})
}

func (m importTrial) reusedName() {
	plans, first := slackChannel("plans", "ann", ""), slackPost(0, "ann", "first", "")
	m.load(m.export(map[string][]string{"groups.json": {plans}, "plans" + trialDay: {first}}), "--room-prefix", "r-")
	later := m.export(map[string][]string{
		"groups.json":          {slackChannel("plans-old", "ann bob", ""), strings.Replace(plans, "1600000000", "1700005000", 1)},
		"plans-old" + trialDay: {first, slackPost(1, "ann", "", `,"subtype":"group_name","old_name":"plans"`)},
		"plans" + trialDay:     {slackPost(2, "ann", "secret", "")},
	})
	ids := m.roomsOf(later, "r-")
	if ids[0] == ids[1] {
		m.Fatalf("two channels get the room %s", ids[0])
	}
	m.load(later, "--room-prefix", "r-")
	m.want("r-plans", "ann=owner, bob=member, ann: first")
	m.want(ids[0], "ann=owner, ann: secret")
}

func (m importTrial) deletedRoots() {
	lists := map[string][]string{
		"channels.json": {slackChannel("hall", "ann bob", "")}, "__uploads/F1/pay.txt": {"pay"},
		"hall" + trialDay: {slackPost(0, "ann", "file", `,"files":[{"id":"F1","name":"pay.txt"}]`), slackPost(1, "ann", "oops", "")},
	}
	m.load(m.export(lists), "--room-prefix", "t-")
	old := m.messages("t-hall")
	reply := []string{"messages", "send", "t-hall", "ours", "--thread", fmt.Sprint(old[1].Seq), "--as", "bob"}
	m.do(reply...)
	lists["hall"+trialDay] = []string{
		slackPost(0, "USLACKBOT", "This message was deleted.", `,"subtype":"tombstone"`), slackPost(2, "bob", "theirs", `,"thread_ts":"1700000000.000100"`),
	}
	m.load(m.export(lists), "--room-prefix", "t-", "--delete-missing")
	if events := m.do("export", "t-hall", "--json"); strings.Contains(events, "pay.txt") {
		m.Error("the deleted message keeps its file")
	}
	if thread := m.do("messages", "list", "t-hall", "--thread", fmt.Sprint(old[0].Seq), "--as", "bob"); !strings.Contains(thread, "theirs") {
		m.Errorf("the thread has %s", thread)
	}
	m.do(reply...)
	m.want("t-hall", "ann=owner, bob=member, ann: This message was deleted. reply reply")
}

func (m importTrial) downloads() {
	var requested sync.Map
	slack := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requested.Store(r.URL.Path, true)
		switch r.URL.Path {
		case "/avatar":
			_ = png.Encode(w, image.NewGray(image.Rect(0, 0, 64, 64)))
		case "/gone":
			http.NotFound(w, r)
		default:
			fmt.Fprint(w, "the plan")
		}
	}))
	defer slack.Close()
	post := func(hour int, name string) string {
		return slackPost(hour, "ann", name, fmt.Sprintf(`,"files":[{"name":%q,"url_private":"%s/%[1]s?t=1"}]`, name, slack.URL))
	}
	export := m.export(map[string][]string{
		"users.json":       {`{"id":"ann","name":"ann","profile":{"image_512":"` + slack.URL + `/avatar"}}`},
		"channels.json":    {slackChannel("files", "ann", "")},
		"files" + trialDay: {post(0, "deleted"), post(1, "gone"), post(2, "plan")},
	})
	flags := []string{"--download", m.TempDir(), "--download-networks", "127.0.0.1/32", "--room-prefix"}
	if out := m.try("import", export, flags[0], flags[1], "--dry-run"); !strings.Contains(out, "nothing was imported: cannot download") {
		m.Errorf("without the network, the dry run says %s", out)
	}
	m.load(export, "--room-prefix", "late-")
	m.do("messages", "recall", "late-files", fmt.Sprint(m.messages("late-files")[0].Seq))
	for range 2 {
		m.do(slices.Concat([]string{"import", export}, flags, []string{"late-"})...)
	}
	m.want("late-files", "ann=owner, ann: gone\n(file not imported: gone), ann: plan\n(file not imported: plan) reply")
	if _, ok := requested.Load("/deleted"); ok {
		m.Error("the file of a deleted message was downloaded")
	}
	m.load(export, append(flags, "first-")...)
	m.load(export, "--room-prefix", "first-")
	m.want("first-files", "ann=owner, ann: deleted, ann: gone\n(file not imported: gone), ann: plan")
	for _, room := range []string{"late-files", "first-files"} {
		m.do("files", "get", room, fmt.Sprintf("%x", sha256.Sum256([]byte("the plan"))), "--to", filepath.Join(m.TempDir(), "file"))
	}
	if profile := m.do("users", "show", "ann", "--json"); !strings.Contains(profile, `"avatar"`) {
		m.Errorf("the profile is %s", profile)
	}
}

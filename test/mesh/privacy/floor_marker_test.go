package privacy_test

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/feature/bot/llm"
	"github.com/starling-im/starling/internal/feature/bot/llm/llmtest"
	push "github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// notHistory matches what a new member of the room team may see: data outside the room, the room's
// current settings and member metadata, and the state that the app's own function hands out.
var notHistory = regexp.MustCompile(`^(app|user)\.|^room\.(title|picture|setting|settingname|member) |^msg\.noted api CallFunction`)

const recentFunction = `export async function onCall(input, ctx) { return (await ctx.history({limit: 100})).map(m => m.content) }`

// readAs makes every read of simcluster.APICalls and of the client protocol as a user, at one node. Meanwhile
// an old message is edited.
func readAs(w *simcluster.StateWorld, user string, node int) simcluster.Sightings {
	found := simcluster.Sightings{}
	scan := func(place string, value any, err error) {
		ok(w.T, err)
		text, err := json.Marshal(value)
		ok(w.T, err)
		found.Scan(place, string(text))
	}
	ctx, cancel := context.WithTimeout(w.T.Context(), time.Minute)
	defer cancel()
	c := w.Dial(user, node)
	defer c.Close()
	subscription, err := c.Follow(ctx, "team", 0)
	ok(w.T, err)
	time.Sleep(2 * time.Second) // so that the edit arrives live
	w.Call("EditMessage", `{"room":"team","actAs":"mira","seq":<message>,"content":"$msg.edit $msg.lateedit","mentions":{"users":[%q]}}`, user)
	last := w.Call("SendMessage", `{"room":"team","actAs":"odo","thread":<message>,"content":"$app.latereply","mentions":{"users":[%q]}}`, user)["seq"]
	for e := (client.Event{}); fmt.Sprint(e.Seq) != last; {
		e, err = subscription.Next(ctx)
		scan("subscription", e, err)
	}
	time.Sleep(3 * time.Second)
	for _, name := range []string{"team", client.InboxRoom(user)} {
		page, err := c.History(ctx, name, 0, 0)
		scan("events "+name, page, err)
		for _, in := range []client.Range{{}, {Newest: true}, {Pinned: true}} {
			page, err = c.Messages(ctx, name, in)
			scan("pages "+name, page, err)
		}
	}
	hits, err := c.Search(ctx, client.Search{Query: "in:team", Limit: 100})
	scan("search", hits, err)
	var recent []string
	err = c.CallFunction(ctx, client.FunctionCall{Function: "recent", Room: "team"}, &recent)
	scan("function", recent, err)

	backend := w.API
	w.API, w.Reader = w.Backend(w.Key, simcluster.Server, node), user
	for key, response := range w.ReadAll() {
		if found.Scan("api "+key, response); strings.Contains(response, "rate_limited") {
			w.T.Errorf("%s was not read: %s", key, response)
		}
	}
	w.API.HTTP.CloseIdleConnections()
	w.API, w.Reader = backend, ""
	return found
}

// botContextOf returns what the model is given for a user's question, with a history read over MCP.
func botContextOf(w *simcluster.StateWorld, user string) simcluster.Sightings {
	w.Model.Enqueue(llmtest.Reply{ToolCalls: []llm.ToolCall{{ID: "c1", Name: "chat_read_history", Arguments: `{"limit":100}`}}}, llmtest.Reply{Text: "not much"})
	w.Call("SendMessage", `{"room":"team","actAs":%q,"content":"@clerk $app.question"}`, user)
	time.Sleep(5 * time.Second)
	found := simcluster.Sightings{}
	for _, turn := range w.LastPrompt() {
		role, _, _ := strings.Cut(turn, ":")
		found.Scan("bot "+role, turn)
	}
	return found
}

func expectSeen(w *simcluster.StateWorld, stage string, found simcluster.Sightings, marker string, places ...string) {
	for _, place := range places {
		if !strings.Contains(fmt.Sprint(found[marker]), place) {
			w.T.Errorf("%s: %s is in %q, but not in %s", stage, marker, found[marker], place)
		}
	}
}

func expectNoHistory(w *simcluster.StateWorld, stage string, found simcluster.Sightings) {
	for marker, places := range found {
		if leaks := slices.DeleteFunc(slices.Clone(places), func(p string) bool { return notHistory.MatchString(marker + " " + p) }); len(leaks) > 0 {
			w.T.Errorf("%s: the new member finds %s in %q", stage, marker, leaks)
		}
	}
}

// nodeThatIs returns the index of a node that is the leader or a follower of the room team, or a relay.
func nodeThatIs(w *simcluster.StateWorld, role string) int {
	var placement struct{ Group struct{ Leader string } }
	response, _ := w.Try("GetRoomPlacement", `{"app":"demo","room":"team"}`)
	ok(w.T, json.Unmarshal([]byte(response), &placement))
	replicas := w.ReplicasOfRoom("team")
	for i, p := range w.Peers {
		if leads := p.ID == placement.Group.Leader; leads == (role == "leader") && slices.Contains(replicas, p.ID) != (role == "relay") {
			return i
		}
	}
	w.T.Fatalf("no node is a %s: %s", role, response)
	return 0
}

// Every field and file gets a marker before a user joins a group that hides its history. No read
// gives that user a marker, although the same reads do for a member who was added with all history.
func TestNewMemberFindsNoMarker(t *testing.T) {
	t.Parallel()
	archive := backup.Open(blob.Folder(t.TempDir()), nil)
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.PrepareStateWorld(t, "fra", "fra", "fra", "iad")
		defer w.Close()
		w.Survive = geo.SurviveNode
		w.StartAll()
		w.Fill()
		for w.Call("DeployFunction", `{"name":"recent","filename":"recent.js","source":%q,"rooms":["team"]}`, recentFunction)["running"] == "true" {
			time.Sleep(time.Second)
		}
		d := w.Providers.NewDevice(push.WebPush)
		w.Call("RegisterPushDevice", `{"user":"nova","device":"laptop","provider":"webpush","address":%q,"p256dh":%q,"auth":%q}`, d.Address, d.P256dh, d.Auth)
		open := w.Call("OpenStream", `{"room":"team","actAs":"mira"}`)["seq"]
		w.Call("SetSetting", `{"room":"team","actAs":"odo","name":"history_visibility","value":"joined"}`)
		w.Call("AddMember", `{"room":"team","user":"nova"}`)
		w.Call("AddMembers", `{"room":"team","users":["auditor"],"historyVisibility":"all"}`)
		w.Call("EndStream", `{"room":"team","actAs":"mira","seq":%s,"content":"$msg.latestream"}`, open)
		w.Call("ReactToMessage", `{"room":"team","actAs":"odo","seq":<message>,"reaction":"$msg.latereaction"}`)
		time.Sleep(15 * time.Second)

		control := readAs(w, "auditor", 0)
		expectSeen(w, "control", control, "msg.lateedit", "subscription", "events team", "pages team", "search", "function",
			"api GetMessage", "api ListMessages", "api ListVersions", "api SearchMessages")
		for marker, place := range map[string]string{"msg.file": "download", "msg.stream": "api ReadStream", "msg.reaction": "api ListReactions", "msg.latestream": "api ListConversations"} {
			expectSeen(w, "control", control, marker, place)
		}
		check := func(stage, role string) {
			found := readAs(w, "nova", nodeThatIs(w, role))
			expectNoHistory(w, stage+", "+role, found)
			expectSeen(w, stage, found, "app.latereply", "subscription", "events team", "search", "api ListMessages")
			expectSeen(w, stage, found, "room.title", "events team", "api GetRoom", "api ListConversations")
		}
		check("after the join", "follower")
		check("after the join", "relay")

		found := botContextOf(w, "nova")
		time.Sleep(15 * time.Second)
		found.Scan("push", fmt.Sprint(w.Providers.Received(d)))
		expectNoHistory(w, "bot and push", found)
		expectSeen(w, "bot", found, "app.question", "bot user", "bot tool")
		expectSeen(w, "push", found, "room.title", "push")

		w.Call("MoveRoom", `{"app":"demo","room":"team","region":"iad"}`)
		time.Sleep(15 * time.Second)
		if leader := w.Peers[nodeThatIs(w, "leader")]; leader.Region != "iad" {
			t.Fatalf("after the move, %s leads the room", leader.ID)
		}
		check("after a move", "relay")

		m := w.MustBackUp(archive)
		w.RepeatSetup()
		w.MustRestore(archive, m, backup.RestoreOptions{})
		time.Sleep(15 * time.Second)
		check("after a restore", "leader")
		if w.Call("GetRoom", `{"room":"team"}`)["hidesHistory"] != "true" {
			t.Error("the restored room no longer hides its history")
		}
	})
}

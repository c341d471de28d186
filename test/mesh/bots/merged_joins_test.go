package bots_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/starling-im/starling/api/admin"
	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

func staff(first, count int) (users []string) {
	for i := range count {
		users = append(users, fmt.Sprint("person", first+i))
	}
	return users
}

// addStaff adds users to the group team, and returns the seq or the error code of each.
func addStaff(w *simcluster.World, id string, users []string) (results []string) {
	w.T.Helper()
	b := w.Backend(w.Key, edge.Claims{User: "server", ActAs: "*"}, 0)
	added, err := b.AddMembers(w.T.Context(), &apiv1.AddMembersRequest{Room: "team", Users: users, ClientMsgId: id})
	ok(w.T, err)
	for _, r := range added.Results {
		if r.Error != nil {
			results = append(results, r.Error.Code)
		} else {
			results = append(results, fmt.Sprint(r.Ack.Seq))
		}
	}
	return results
}

func awaitLevel8(w *simcluster.World) {
	w.AwaitDirectory("feature level 8", func(d *directory.State) bool { return d.Level() >= directory.LevelRelease08 })
}

func expectEqual(t *testing.T, what string, got, want []string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("%s: got %q, want %q", what, got, want)
	}
}

// joinReceiver is a backend that drops duplicates by the documented rule, and fails every 20th request.
type joinReceiver struct {
	mu       sync.Mutex
	requests int
	last     []int64
	events   []string
}

func (r *joinReceiver) ServeHTTP(rw http.ResponseWriter, request *http.Request) {
	var e struct {
		Data struct {
			Epoch, Seq int64
			TS         int64 `json:"ts_ms"`
			User       string
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.requests++; json.NewDecoder(request.Body).Decode(&e) != nil || r.requests%20 == 0 {
		rw.WriteHeader(http.StatusInternalServerError)
	} else if at := []int64{e.Data.Epoch, e.Data.TS, e.Data.Seq}; slices.Compare(at, r.last) > 0 {
		r.last, r.events = at, append(r.events, e.Data.User)
	}
}

func TestMergedJoinsReachWebhooksAndFunctionsOneByOne(t *testing.T) {
	withFunctions(t, func(t *testing.T, w *simcluster.FunctionWorld, alice *client.Client) {
		awaitLevel8(w.World)
		simcluster.CreateGroup(t, nil, alice, "team")
		receiver := new(joinReceiver)
		w.Web.Handle("/events", receiver)
		simcluster.Say(t, alice, client.Message{Room: "lobby", Content: "hello"})
		w.PutHook("hook", directory.Hook{
			Name: "crm", Kind: directory.Webhook, URL: "https://crm.example.com/events",
			Secrets: [][]byte{w.Key.Secret}, Since: time.Now().UnixMilli(),
			Events: []string{"join", "action"},
		})
		const greeter = `export async function onEvent(e, ctx) {
			if (e.kind !== 'join') return
			if (%s) throw new Error('down')
			await ctx.send(e.user, { room: 'lobby' })
		}`
		w.Deploy("greet", fmt.Sprintf(greeter, `e.user === 'person3' || e.user === 'person5'`))
		time.Sleep(time.Second) // so that the first joins fit before their time, and the next ones do not
		addStaff(w.World, "first", staff(0, 25))
		addStaff(w.World, "second", staff(25, 25))
		simcluster.Say(t, alice, client.Message{Room: "team", Kind: client.KindAction, Content: "waves"})
		time.Sleep(time.Minute)
		receiver.mu.Lock()
		expectEqual(t, "the webhook's events", receiver.events, append(staff(0, 50), "alice"))
		receiver.mu.Unlock()
		greeted := slices.Concat(staff(0, 3), staff(4, 1), staff(6, 44))
		expectEqual(t, "the greeted users", w.FunctionMessages(alice, "lobby"), greeted)

		expectReplay(w, admin.ReplayFunctionArgs{Name: "greet"}, admin.FunctionReplay{Failed: 2})
		w.Deploy("greet", fmt.Sprintf(greeter, "false"))
		expectReplay(w, admin.ReplayFunctionArgs{Name: "greet"}, admin.FunctionReplay{Replayed: 2})
		expectEqual(t, "after a replay", w.FunctionMessages(alice, "lobby"), append(greeted, "person3", "person5"))
		if left := failures(w, "greet"); len(left) > 0 {
			t.Errorf("the failures %+v are left", left)
		}
	})
}

// expectStaff checks whom the room's second event names, and who is a member.
func expectStaff(w *simcluster.World, when string, users []string) {
	w.T.Helper()
	b := w.Backend(w.Key, edge.Claims{User: "server", ActAs: "*"}, 0)
	server := w.AsServer()
	defer simcluster.CloseAll(server)
	join := w.Events(server, "team")[1]
	expectEqual(w.T, when+", the event's user", []string{join.User}, users[:1])
	expectEqual(w.T, when+", its list", join.Detail.Users, users)
	page, err := b.ListMembers(w.T.Context(), &apiv1.ListMembersRequest{Room: "team"})
	ok(w.T, err)
	var members []string
	for _, m := range page.Members {
		members = append(members, m.User)
	}
	expectEqual(w.T, when+", the members", members, append([]string{"alice"}, users...))
}

func TestMergedJoinThroughErasureMoveAndRestore(t *testing.T) {
	t.Parallel()
	simcluster.Travel(t, func(w *simcluster.Travelling) {
		awaitLevel8(w.World)
		simcluster.CreateGroup(w.T, nil, w.Alice, "team")
		users := append([]string{"alice", "starling/system"}, staff(10, 20)...)
		want := append([]string{"already_member", "forbidden"}, slices.Repeat([]string{"2"}, 20)...)
		expectEqual(w.T, "the results", addStaff(w.World, "all", users), want)
		expectEqual(w.T, "those of a retry", addStaff(w.World, "all", users), want)
		expectStaff(w.World, "at first", staff(10, 20))
		time.Sleep(5 * time.Second)
		last := w.Dial("person29", 0)
		if list := simcluster.Conversations(w.T, last, "person29"); !strings.HasPrefix(list, "team:") {
			w.T.Errorf("the last user has the conversations %q", list)
		}
		simcluster.CloseAll(last)

		archive := backup.Open(blob.Folder(w.T.TempDir()), nil)
		before := w.MustBackUp(archive)
		for _, user := range []string{"person10", "person29"} {
			simcluster.EraseUser(w.T, simcluster.Operating{World: w.World}, user)
		}
		expectStaff(w.World, "after erasures", staff(11, 18))
		w.MustBackUp(archive)
		for _, region := range []string{"iad", "sin"} { // it is in one of them at most
			_, err := w.MoveTo("team", region)
			ok(w.T, err)
		}
		expectStaff(w.World, "after a move", staff(11, 18))

		w.Replace()
		awaitLevel8(w.World)
		w.MustRestore(archive, before, backup.RestoreOptions{})
		expectStaff(w.World, "after a restore of the older backup", staff(11, 18))
	})
}

func TestJoinsAreSeparateBelowLevel8(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.PrepareFunctionWorld(t, "fra")
		w.MaxFeatureLevel = int(directory.LevelRelease07)
		w.StartAll()
		defer w.Close()
		simcluster.CreateGroup(t, nil, w.User("alice", 0), "team")
		want := strings.Fields("2 3 4 5 6 7 8 9 10 11 12 13")
		expectEqual(t, "the seqs", addStaff(w.World, "all", staff(0, 12)), want)
	})
}

func TestHistoryWithMergedJoinsCanBeImported(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.PrepareFunctionWorld(t, "fra")
		w.StartAll()
		defer w.Close()
		b := w.Backend(w.Key, edge.Claims{User: "server", ActAs: "*"}, 0)
		at := timestamppb.New(time.Now().Add(-time.Hour))
		_, err := b.CreateRoom(t.Context(), &apiv1.CreateRoomRequest{Room: "team", Access: apiv1.Access_ACCESS_GROUP, Time: at})
		ok(t, err)
		users := staff(0, 200)
		imported, err := b.ImportMessages(t.Context(), &apiv1.ImportMessagesRequest{Room: "team", Messages: []*apiv1.Message{
			{Kind: apiv1.Kind_KIND_JOIN, User: users[0], Users: users, ClientMsgId: "all", Time: at},
			{Kind: apiv1.Kind_KIND_JOIN, ClientMsgId: "erased", Time: at},
			{User: users[199], Content: "hello", ClientMsgId: "hello", Time: at},
		}})
		ok(t, err)
		var results []string
		for _, r := range imported.Results {
			results = append(results, fmt.Sprint(r.Ack.GetSeq(), r.Error.GetCode()))
		}
		expectEqual(t, "the results", results, []string{"201", "0bad_request", "202"})
	})
}

package messaging_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/seal"
	"github.com/starling-im/starling/wire"
)

// uploadNamed uploads a file whose content is its name.
func uploadNamed(t *testing.T, c *client.Client, room, name string) client.File {
	t.Helper()
	f, err := c.Upload(t.Context(), room, name, "", strings.NewReader(name), nil)
	ok(t, err)
	return f
}

func TestRichMessagesInTheAPI(t *testing.T) {
	withRichMessages(t, nil, func(t *testing.T, w *simcluster.World, alice, _ *client.Client) {
		b := w.Backend(w.Key, simcluster.Server, 0)
		defer b.HTTP.CloseIdleConnections()
		_, err := alice.Create(t.Context(), "team", client.AccessMembers)
		ok(t, err)
		f := uploadNamed(t, alice, "team", "a.txt")
		extras := `"metadata":{"order":42,"tags":["<a>"]},"attachments":[{"fileId":"` + f.ID + `","name":"a.txt","size":"5","mime":"text/plain"}]`
		send := `{"room":"team","actAs":"alice","clientMsgId":"m",` + extras + `}`
		past, future := time.Now().Add(-time.Hour).UTC().Format(time.RFC3339), time.Now().Add(time.Minute).UTC().Format(time.RFC3339)
		forward := `"forward":{"user":"carol","time":"` + past + `"}`
		for _, c := range []struct{ method, request, want string }{
			{"MessageService/SendMessage", send, `OK {"seq":"2"`},
			{"MessageService/SendMessage", send, `OK {"seq":"2"`},
			{"MessageService/SendMessage", strings.Replace(send, "42", "43", 1), "already used"},
			{"UserService/ListConversations", `{"user":"alice"}`, `"preview":"📎 a.txt"`},
			{"MessageService/EditMessage", `{"room":"team","seq":2,"actAs":"alice","content":"keeps"}`, "OK"},
			{"MessageService/GetMessage", `{"room":"team","seq":2}`, extras},
			{"MessageService/ReportMessage", `{"room":"team","seq":2,"reason":"spam"}`, extras},
			{"MessageService/EditMessage", `{"room":"team","seq":2,"actAs":"alice","content":"clears","metadata":{}}`, "OK"},
			{"MessageService/ListMessages", `{"room":"team"}`, `"metadata":{},"attachments"`},
			{"MessageService/ScheduleMessage", `{"time":"` + future + `","message":` + send + `}`, "OK"},
			{"MessageService/ListScheduledMessages", `{"user":"alice"}`, extras},
			{"RoomService/CreateRoom", `{"room":"old","access":"ACCESS_OPEN","time":"` + past + `"}`, "OK"},
			{"MessageService/ImportMessages", `{"room":"old","messages":[{"user":"bob","clientMsgId":"1","time":"` + past + `",` + extras + "," + forward + `}]}`, `"ack"`},
			{"MessageService/GetMessage", `{"room":"old","seq":2}`, extras + "," + forward},
			{"MemberService/SetMemberMetadata", `{"room":"team","user":"alice","metadata":{"nickname":"Al"}}`, "OK"},
			{"RoomService/ListMembers", `{"room":"team"}`, `"metadata":{"nickname":"Al"}`},
			{"UserService/ExportUser", `{"user":"alice"}`, `"kind":"KIND_DESCRIBE","content":"{\"nickname\":\"Al\"}"`},
			{"MemberService/SetMemberMetadata", `{"room":"team","user":"alice"}`, "OK"},
			{"RoomService/ListMembers", `{"room":"team"}`, `{"user":"alice","role":"ROLE_OWNER"}`},
			{"MemberService/SetMemberMetadata", `{"room":"team","user":"zoe","metadata":{"a":1}}`, "zoe is not a member"},
			{"MessageService/SendMessage", `{"room":"team","content":"x","metadata":{"a":"` + strings.Repeat("x", 5000) + `"}}`, "metadata has 5008 bytes, the limit is 4096"},
			{"MessageService/SendMessage", `{"room":"team","attachments":[{"fileId":"12"}]}`, "attachment 1 has an invalid file_id"},
		} {
			time.Sleep(time.Second) // for the inbox
			if got := b.PostJSON(t, c.method, c.request); !strings.Contains(got, c.want) {
				t.Errorf("%s %.200s\ngot  %s\nwant %s", c.method, c.request, got, c.want)
			}
		}
		time.Sleep(time.Minute)
		if e, err := alice.Said(t.Context(), "team", 0); err != nil || e.Detail == nil || string(e.Detail.Metadata) != `{"order":42,"tags":["<a>"]}` || len(e.Files()) != 1 {
			t.Errorf("the scheduled message arrived as %+v, %v", e, err)
		}
	})
}

// Large metadata makes pages shorter, but no member is left out.
func TestMembersWithLargeMetadata(t *testing.T) {
	withRichMessages(t, nil, func(t *testing.T, w *simcluster.World, alice, _ *client.Client) {
		w.ActAs = "*"
		owner, b := w.Dial("zoe", 0), w.Backend(w.Key, simcluster.Server, 0)
		defer owner.Close()
		defer b.HTTP.CloseIdleConnections()
		const members = 24
		for i := range members {
			user, filler := fmt.Sprintf("user%02d", i), strings.Repeat([]string{"x", "<"}[i/12], 4000) // JSON escapes < to six bytes
			simcluster.Say(t, owner, client.Message{Room: "team", Kind: client.KindJoin, ActAs: user})
			simcluster.Say(t, owner, client.Describing("team", user, fmt.Appendf(nil, `{"n":%d,"x":%q}`, i, filler)))
		}
		n := 0
		for after, more := "", true; more; {
			page, next, err := alice.Members(t.Context(), "team", after)
			ok(t, err)
			for _, m := range page {
				var metadata struct{ N int }
				if ok(t, json.Unmarshal(m.Metadata, &metadata)); metadata.N != n || m.Role != client.RoleMember {
					t.Errorf("member %d is %s, a %v with number %d", n, m.User, m.Role, metadata.N)
				}
				after, n = m.User, n+1
			}
			more = next
		}
		for request := (&apiv1.ListMembersRequest{Room: "team"}); ; {
			page, err := b.ListMembers(t.Context(), request)
			ok(t, err)
			if n, request.PageToken = n+len(page.Members), page.NextPageToken; request.PageToken == "" {
				break
			}
		}
		if n != 2*members {
			t.Errorf("the SDK and the API listed %d members together, want %d", n, 2*members)
		}
	})
}

// Attachments keep their files, also in a copy. A forward gives access only to files of its source.
func TestAttachmentsKeepTheirFiles(t *testing.T) {
	withRichMessages(t, nil, func(t *testing.T, w *simcluster.World, alice, bob *client.Client) {
		dm, notes := client.DirectRoom("alice", "bob"), client.DirectRoom("bob", "bob")
		a, b, cover := uploadNamed(t, alice, dm, "a.txt"), uploadNamed(t, alice, dm, "b.txt"), uploadNamed(t, alice, dm, "cover.txt")
		private, _ := w.Send(bob, notes, "private.txt", []byte("private.txt"))
		seq := simcluster.Say(t, alice, client.Message{Room: dm, Content: "files", Detail: &client.Detail{Attachments: []client.File{a, b, private}}})
		simcluster.Say(t, alice, client.Message{Room: dm, Content: "card", Detail: &client.Detail{Metadata: json.RawMessage(`{"cover":{"file_id":"` + cover.ID + `"}}`)}})
		simcluster.Say(t, alice, editing(dm, seq, "edited"))
		copied := simcluster.Say(t, bob, client.Forwarding(dm, seq, "lobby"))
		simcluster.Say(t, bob, client.Message{Room: "reused", Detail: &client.Detail{Attachments: []client.File{a}}})
		expect := func(room string, exists bool, files ...client.File) {
			t.Helper()
			for _, f := range files {
				if got, err := simcluster.Download(alice, room, f.ID); exists && string(got) != f.Name || !exists && wire.Code(err) != wire.CodeNotFound {
					t.Errorf("%s in %s: got %q, %v", f.Name, room, got, err)
				}
			}
		}
		expect("lobby", false, private)
		// An unrelated deletion changes nothing.
		simcluster.Say(t, alice, simcluster.Recalling(dm, simcluster.Say(t, alice, client.Message{Room: dm, Content: "oops"})))
		w.AwaitFileCleanup()
		expect(dm, true, a, b, cover)
		expect("lobby", true, a, b)
		expect("reused", true, a)
		w.ActAs = "*"
		moderator := w.Dial("moderator", 0)
		defer moderator.Close()
		simcluster.Say(t, moderator, simcluster.Recalling("lobby", copied))
		w.AwaitFileCleanup()
		expect("lobby", false, a, b)
	})
}

// Erasing a user removes their metadata and files, and others' copies and reports of their messages.
// A restore of an earlier backup does not bring them back.
func TestErasureReachesRichMessages(t *testing.T) {
	archive := blob.Folder(t.TempDir())
	withRichMessages(t, nil, func(t *testing.T, w *simcluster.World, alice, bob *client.Client) {
		secrets := []string{"dGV4dCBvZiBib2I", "bWV0YWRhdGEgb2YgYm9i", "ZmlsZSBvZiBib2I", "bWVtYmVyIGJvYg"}
		dm := client.DirectRoom("alice", "carol")
		_, err := alice.Create(t.Context(), "team", client.AccessMembers)
		ok(t, err)
		simcluster.Say(t, bob, client.Message{Room: "team", Kind: client.KindJoin})
		simcluster.Say(t, alice, client.Describing("team", "bob", fmt.Appendf(nil, `{"a":%q}`, secrets[3])))
		seq := simcluster.Say(t, bob, client.Message{Room: "team", Type: "card", Content: fmt.Sprintf(`{"text":%q}`, secrets[0]), Detail: &client.Detail{
			Metadata: fmt.Appendf(nil, `{"a":%q}`, secrets[1]), Attachments: []client.File{uploadNamed(t, bob, "team", secrets[2])},
		}})
		copied := simcluster.Say(t, alice, client.Forwarding("team", seq, "lobby"))
		simcluster.Say(t, alice, client.Forwarding("lobby", copied, dm))
		for room, seq := range map[string]uint64{"team": seq, "lobby": copied} {
			_, err = alice.Query(t.Context(), "reports.add", room, fmt.Sprint(seq), "spam", "")
			ok(t, err)
		}
		simcluster.CloseAll(bob)
		time.Sleep(time.Minute)
		expect := func(when string, stored bool) {
			t.Helper()
			for _, secret := range secrets {
				if where := w.Found(secret); len(where) > 0 != stored {
					t.Errorf("%s, %s is in %q", when, secret, where)
				}
			}
			if last, n := simcluster.LastOf(t, alice, "alice", dm), w.Stored(); last.Preview == secrets[0] != stored || n > 0 != stored {
				t.Errorf("%s, the inbox shows %+v and %d file objects exist", when, last, n)
			}
		}
		expect("before the erasure", true)
		a := backup.Open(archive, nil)
		before, err := a.Create(t.Context(), simcluster.Operated{TestNode: w.First()}, backup.CreateOptions{})
		ok(t, err)
		_, err = erase.User(t.Context(), simcluster.Operating{World: w}, "demo", "bob")
		ok(t, err)
		expect("after the erasure", false)
		_, err = a.Create(t.Context(), simcluster.Operated{TestNode: w.First()}, backup.CreateOptions{})
		ok(t, err)
		w.Replace()
		time.Sleep(15 * time.Second)
		if done, err := a.Restore(t.Context(), simcluster.Operated{TestNode: w.First()}, before, backup.RestoreOptions{}); err != nil || done.Failures > 0 {
			t.Fatalf("restored %+v, %v", done, err)
		}
		ok(t, os.MkdirAll(filepath.Join(w.Path("iad-1"), "files"), 0o700)) // for w.Stored
		expect("after the restore", false)
	})
}

// In an encrypted app, rich messages are on no disk as plain text, and survive a move and a restore.
func TestEncryptedRichMessagesMoveAndRestore(t *testing.T) {
	t.Parallel()
	archive := blob.Folder(t.TempDir())
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad")
		w.Survive, w.Sync = geo.SurviveNone, true
		w.ContentKeys = map[string]string{"fra-1": w.Path("fra-1.keys"), "iad-1": w.Path("iad-1.keys")}
		w.Give(seal.NewKey("demo", time.Now()))
		w.StartAll()
		defer w.StopAll()
		alice := w.Dial("alice", 0)
		defer alice.Close()
		const secret, team = "ZW5jcnlwdGVkIGV4dHJhcw", "~fra/team"
		metadata := json.RawMessage(`{"a":"` + secret + `"}`)
		_, err := alice.Create(t.Context(), team, client.AccessMembers)
		ok(t, err)
		simcluster.Say(t, alice, client.Describing(team, "alice", metadata))
		original := client.Message{Room: team, ID: "original", Detail: &client.Detail{Metadata: metadata, Attachments: []client.File{uploadNamed(t, alice, team, secret)}}}
		seq := simcluster.Say(t, alice, original)
		simcluster.Say(t, alice, editing(team, seq, secret))
		forward := client.Forwarding(team, seq, team)
		forward.ID, forward.Detail.Metadata = "copy", metadata
		simcluster.Say(t, alice, forward)
		want := w.Events(alice, team)
		expect := func(when string) {
			t.Helper()
			time.Sleep(10 * time.Second)
			page, err := alice.Messages(t.Context(), team, client.Range{After: seq - 1}, client.Linearizable())
			ok(t, err)
			for _, e := range page.Events {
				if e.Content != secret || !bytes.Equal(e.Detail.Metadata, metadata) || !reflect.DeepEqual(e.Files(), original.Detail.Attachments) {
					t.Errorf("%s, message %d is %q with %+v", when, e.Seq, e.Content, e.Detail)
				}
			}
			members, _, err := alice.Members(t.Context(), team, "")
			if ok(t, err); len(page.Events) != 2 || !bytes.Equal(members[0].Metadata, metadata) || !reflect.DeepEqual(w.Events(alice, team), want) {
				t.Errorf("%s, the room has %+v and %+v", when, members, page.Events)
			}
			for _, m := range []client.Message{original, forward} {
				if ack, err := alice.Publish(t.Context(), m); err != nil || !ack.Duplicate {
					t.Errorf("%s, a retry of the %s got %+v, %v", when, m.ID, ack, err)
				}
			}
			if where := w.Found(secret); len(where) > 0 {
				t.Errorf("%s, the plain text is in %q", when, where)
			}
		}
		expect("at first")
		_, err = (&simcluster.Story{World: w}).MoveTo(team, "iad")
		ok(t, err)
		expect("after the move")
		a := backup.Open(archive, nil)
		manifest, err := a.Create(t.Context(), simcluster.Operated{TestNode: w.First()}, backup.CreateOptions{})
		ok(t, err)
		w.Replace()
		time.Sleep(15 * time.Second)
		if done, err := a.Restore(t.Context(), simcluster.Operated{TestNode: w.First()}, manifest, backup.RestoreOptions{}); err != nil || done.Failures > 0 {
			t.Fatalf("restored %+v, %v", done, err)
		}
		expect("after the restore")
	})
}

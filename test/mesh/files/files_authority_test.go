package files_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/starling-im/starling/api/admin"
	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// fileObjectsWith returns the stored, cached and discarded objects of all nodes that contain text.
func fileObjectsWith(w *simcluster.World, text string) (names []string) {
	ok(w.T, filepath.WalkDir(w.Dir, func(name string, _ os.DirEntry, _ error) error {
		if data, _ := os.ReadFile(name); bytes.Contains(data, []byte(text)) {
			names = append(names, name)
		}
		return nil
	}))
	return names
}

// A node is down while an app is deleted and another one takes its name.
func TestFilesEndWithTheirApp(t *testing.T) {
	t.Parallel()
	for name, level := range map[string]int{"level 2": 2, "folders": 3, "bucket": 3} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := simcluster.NewWorld(t, "fra", "fra", "fra")
				if w.MaxFeatureLevel = level; name == "bucket" {
					w.UseBucket("")
				}
				w.StartAll()
				defer w.StopAll()
				alice := w.Dial("alice", 2)
				f, _ := w.Send(alice, "lobby", "x", []byte(simcluster.OldTenantText))
				urls := w.FileURLs(alice, f.ID)
				w.ExpectURLStatus("before", 0, http.StatusOK, urls...)
				avatar, err := alice.SetAvatar(t.Context(), "", bytes.NewReader(simcluster.AvatarFile(t, 1)))
				ok(t, err)
				simcluster.CloseAll(alice)
				if names := fileObjectsWith(w, simcluster.OldTenantText); len(names) < 2 {
					t.Fatalf("the file is only in %q", names)
				}
				w.Stop("fra-3")
				time.Sleep(10 * time.Second)
				_, err = w.DeleteDemo()
				ok(t, err)
				w.ExpectURLStatus("deleted", 0, http.StatusForbidden, urls...)
				if err := w.CreateSuccessor(); wire.Code(err) != map[int]string{2: wire.CodeConflict}[level] {
					t.Errorf("reusing the name while a node is down: %v", err)
				}
				w.Start("fra-3")
				time.Sleep(5 * time.Second)
				ok(t, w.CreateSuccessor())
				if level == 3 {
					w.ExpectDemoPurged()
				}
				if names := fileObjectsWith(w, simcluster.OldTenantText); len(names) > 0 {
					t.Errorf("the file remains in %q", names)
				}
				time.Sleep(5 * time.Second) // the new key reaches fra-3
				namesake := w.DialOf(simcluster.SuccessorKey, "alice", 2)
				defer namesake.Close()
				if _, err := simcluster.Download(namesake, "lobby", f.ID); wire.Code(err) != wire.CodeNotFound {
					t.Errorf("the new app's download returned %v", err)
				}
				w.Send(namesake, "lobby", "x", []byte(simcluster.OldTenantText))
				w.ExpectURLStatus("recreated", 2, map[int]int{2: http.StatusUnauthorized, 3: http.StatusForbidden}[level], urls...)
				again, err := namesake.SetAvatar(t.Context(), "", bytes.NewReader(simcluster.AvatarFile(t, 1)))
				if err != nil || (again.Avatar == avatar.Avatar) != (level == 2) {
					t.Errorf("the two apps have the avatar URLs %q and %q, %v", avatar.Avatar, again.Avatar, err)
				}
			})
		})
	}
}

func TestFileURLsLoseTheirAuthority(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "fra")
		w.StartAll()
		defer w.StopAll()
		alice, bob := w.Dial("alice", 0), w.Dial("bob", 1)
		carol := w.DialOf(w.AddKey("demo", "spare"), "carol", 0)
		defer simcluster.CloseAll(alice, bob, carol)
		for room, access := range map[string]client.Access{"news": client.AccessChannel, "lobby": client.AccessOpen} {
			_, err := alice.Create(t.Context(), room, access)
			ok(t, err)
		}
		f, _ := w.Send(alice, "lobby", "x", []byte("text"))
		if _, err := w.UploadURL(bob, "news", "text"); wire.Code(err) != wire.CodeForbidden {
			t.Errorf("a reader's upload returned %v", err)
		}
		ofAlice, ofBob, ofCarol := w.FileURLs(alice, f.ID), w.FileURLs(bob, f.ID), w.FileURLs(carol, f.ID)
		simcluster.Say(t, alice, client.Message{Room: "lobby", Kind: client.KindMute, Detail: &client.Detail{Subject: "bob", Until: time.Now().Add(time.Hour)}})
		time.Sleep(time.Second)
		w.ExpectURLStatus("muted", 0, http.StatusForbidden, ofBob[0])
		w.ExpectURLStatus("muted", 0, http.StatusOK, ofBob[1])
		b := w.Backend(w.Key, simcluster.Server, 1)
		_, err := b.DisconnectUser(t.Context(), &apiv1.DisconnectUserRequest{User: "bob"})
		ok(t, err)
		w.ExpectURLStatus("revoked", 1, http.StatusUnauthorized, ofBob...)

		body, stalled := io.Pipe()
		defer stalled.Close()
		request, err := http.NewRequest(http.MethodPut, b.URL+ofCarol[0], body)
		ok(t, err)
		start := time.Now()
		time.AfterFunc(5*time.Second, func() { w.ConsoleOperate("apps.keys.delete", rand.Text(), "demo", "spare") })
		if response, err := b.HTTP.Do(request); err == nil {
			_ = response.Body.Close()
		}
		if took := time.Since(start); took < 5*time.Second || took > 7*time.Second {
			t.Errorf("a stalled upload ended after %v, and its key was deleted after 5s", took)
		}
		w.ExpectURLStatus("key deleted", 1, http.StatusUnauthorized, ofCarol...)
		w.ExpectURLStatus("unaffected", 1, http.StatusOK, ofAlice...)
	})
}

func TestFileURLsOfRemovedUser(t *testing.T) {
	simcluster.InProduction(t, []string{"fra"}, func(t *testing.T, w *simcluster.FunctionWorld) {
		alice, bob := w.User("alice", 0), w.User("bob", 0)
		_, err := alice.Create(t.Context(), "lobby", client.AccessGroup)
		ok(t, err)
		w.Post(alice, simcluster.Invitation("lobby", "bob"))
		w.Post(bob, client.Message{Room: "lobby", Kind: client.KindJoin})
		f, _ := w.World.Send(alice, "lobby", "x", []byte("text"))
		ofAlice, ofBob := w.FileURLs(alice, f.ID), w.FileURLs(bob, f.ID)
		w.ExpectURLStatus("member", 0, http.StatusOK, ofBob...)
		w.Post(alice, client.Message{Room: "lobby", Kind: client.KindKick, Detail: &client.Detail{Subject: "bob"}})
		w.ExpectURLStatus("kicked", 0, http.StatusForbidden, ofBob...)
		w.ExpectURLStatus("owner", 0, http.StatusOK, ofAlice...)

		simcluster.CloseAll(alice, bob)
		_, err = w.World.Backend(w.Key, simcluster.Server, 0).DisconnectUser(t.Context(), &apiv1.DisconnectUserRequest{User: "alice"})
		ok(t, err)
		w.StopAll()
		time.Sleep(20 * time.Hour)
		w.StartAll()
		w.ExpectURLStatus("long after the revocation", 0, http.StatusUnauthorized, ofAlice[0])
	})
}

func TestUploadSurvivesKeyRotation(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra")
		w.StartAll()
		defer w.StopAll()
		simcluster.CloseAll(w.Dial("bob", 0))
		var rotated atomic.Bool
		keys := map[bool]edge.Key{false: w.AddKey("demo", "old"), true: w.Key}
		tr := &quic.Transport{Conn: w.Net.Conn("10.0.0.200:9000")}
		defer tr.Close()
		cfg := w.ClientConfig(w.Key, "alice", tr, func() string { return "10.0.0.200" }, 0)
		cfg.Token = func(context.Context) (string, error) {
			return edge.Mint(keys[rotated.Load()], edge.Claims{User: "alice", Expires: time.Now().Add(time.Hour)})
		}
		alice, err := client.Dial(t.Context(), cfg)
		ok(t, err)
		defer alice.Close()
		content := simcluster.Grain(1, 200_000)
		f, err := alice.Upload(t.Context(), "lobby", "x", "", bytes.NewReader(content), func(sent, _ int64) {
			if sent > 50_000 && !rotated.Swap(true) {
				w.ConsoleOperate("apps.keys.delete", rand.Text(), "demo", "old")
				time.Sleep(3 * time.Second)
			}
		})
		ok(t, err)
		expectFileContent(w, alice, "lobby", f, content)
	})
}

func expectFileContent(w *simcluster.World, c *client.Client, room string, f client.File, want []byte) {
	w.T.Helper()
	if got, err := simcluster.Download(c, room, f.ID); err != nil || !bytes.Equal(got, want) {
		w.T.Errorf("%s in %s: got %d of %d bytes, %v", f.Name, room, len(got), len(want), err)
	}
}

func TestUnusedFiles(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "fra", "fra")
		w.StartAll()
		defer w.StopAll()
		alice := w.Dial("alice", 1)
		defer alice.Close()
		sent, _ := w.Send(alice, "lobby", "sent", []byte("in a message"))
		unused, err := alice.Upload(t.Context(), "lobby", "x", "", strings.NewReader("never sent"), nil)
		ok(t, err)
		b := w.Backend(w.Key, simcluster.Server, 0)
		files := apiv1.NewFileServiceClient(b.HTTP, b.URL)
		for uploader, want := range map[string]int{"": 1, "alice": 1, "bob": 0} {
			list, err := files.ListUnusedFiles(t.Context(), &apiv1.ListUnusedFilesRequest{Uploader: uploader})
			if err != nil || len(list.Files) != want || want > 0 && list.Files[0].FileId != unused.ID || len(list.Problems) > 0 {
				t.Errorf("uploader %q: got %v, %v", uploader, list, err)
			}
		}
		if _, err := admin.UnusedFiles.Call(t.Context(), alice, admin.UnusedFilesArgs{App: "demo"}); wire.Code(err) != wire.CodeForbidden {
			t.Errorf("a user's listing returned %v", err)
		}
		for id, want := range map[string]string{sent.ID: wire.CodeConflict, "short": wire.CodeBadRequest} {
			if _, err := w.First().Operate(t.Context(), admin.DeleteUnusedFile.Name, "demo", "lobby", id); wire.Code(err) != want {
				t.Errorf("deleting %s returned %v, want %s", id, err, want)
			}
		}
		result, err := files.DeleteUnusedFile(t.Context(), &apiv1.DeleteUnusedFileRequest{Room: "lobby", FileId: unused.ID})
		time.Sleep(2 * time.Second)
		if left := fileObjectsWith(w, "never sent"); err != nil || !result.Deleted || len(left) > 0 {
			t.Errorf("the deletion returned %v, %v and left %q", result, err, left)
		}
		expectFileContent(w, alice, "lobby", sent, []byte("in a message"))
		w.Stop("fra-3")
		time.Sleep(5 * time.Second)
		if list, err := files.ListUnusedFiles(t.Context(), &apiv1.ListUnusedFilesRequest{}); err != nil || len(list.Problems) == 0 {
			t.Errorf("with a node down, got %v, %v", list, err)
		}
	})
}

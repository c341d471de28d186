package mesh_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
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
	"github.com/starling-im/starling/wire"
)

func (w *world) uploadURL(c *client.Client, room, content string) (string, error) {
	args := admin.BeginUploadArgs{Room: room, Name: "x", Size: int64(len(content)), SHA256: fmt.Sprintf("%x", sha256.Sum256([]byte(content)))}
	upload, err := admin.BeginUpload.Call(w.t.Context(), c, args)
	return upload.URL, err
}

// fileURLs returns an upload URL and a download URL for the lobby.
func (w *world) fileURLs(c *client.Client, file string) []string {
	upload, err := w.uploadURL(c, "lobby", "not uploaded yet")
	ok(w.t, err)
	return []string{upload, query[admin.FileInfo](w.t, c, "files.show", "lobby", file).URL}
}

func (w *world) expectURLStatus(when string, node, want int, urls ...string) {
	w.t.Helper()
	for _, url := range urls {
		if got, _ := w.over(node, http.MethodHead, url, nil); got.StatusCode != want {
			w.t.Errorf("%s: %.16s has status %d, want %d", when, url, got.StatusCode, want)
		}
	}
}

// fileObjectsWith returns the stored, cached and discarded objects of all nodes that contain text.
func (w *world) fileObjectsWith(text string) (names []string) {
	ok(w.t, filepath.WalkDir(w.dir, func(name string, _ os.DirEntry, _ error) error {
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
				w := newWorld(t, "fra", "fra", "fra")
				if w.maxFeatureLevel = level; name == "bucket" {
					w.useBucket("")
				}
				w.startAll()
				defer w.stopAll()
				alice := w.dial("alice", 2)
				f, _ := w.send(alice, "lobby", "x", []byte(oldTenantText))
				urls := w.fileURLs(alice, f.ID)
				w.expectURLStatus("before", 0, http.StatusOK, urls...)
				avatar, err := alice.SetAvatar(t.Context(), "", bytes.NewReader(avatarFile(t, 1)))
				ok(t, err)
				closeAll(alice)
				if names := w.fileObjectsWith(oldTenantText); len(names) < 2 {
					t.Fatalf("the file is only in %q", names)
				}
				w.stop("fra-3")
				time.Sleep(10 * time.Second)
				_, err = w.deleteDemo()
				ok(t, err)
				w.expectURLStatus("deleted", 0, http.StatusForbidden, urls...)
				if err := w.createSuccessor(); wire.Code(err) != map[int]string{2: wire.CodeConflict}[level] {
					t.Errorf("reusing the name while a node is down: %v", err)
				}
				w.start("fra-3")
				time.Sleep(5 * time.Second)
				ok(t, w.createSuccessor())
				if level == 3 {
					w.expectDemoPurged()
				}
				if names := w.fileObjectsWith(oldTenantText); len(names) > 0 {
					t.Errorf("the file remains in %q", names)
				}
				time.Sleep(5 * time.Second) // the new key reaches fra-3
				namesake := w.dialOf(successorKey, "alice", 2)
				defer namesake.Close()
				if _, err := download(namesake, "lobby", f.ID); wire.Code(err) != wire.CodeNotFound {
					t.Errorf("the new app's download returned %v", err)
				}
				w.send(namesake, "lobby", "x", []byte(oldTenantText))
				w.expectURLStatus("recreated", 2, map[int]int{2: http.StatusUnauthorized, 3: http.StatusForbidden}[level], urls...)
				again, err := namesake.SetAvatar(t.Context(), "", bytes.NewReader(avatarFile(t, 1)))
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
		w := newWorld(t, "fra", "fra")
		w.startAll()
		defer w.stopAll()
		alice, bob := w.dial("alice", 0), w.dial("bob", 1)
		carol := w.dialOf(w.addKey("demo", "spare"), "carol", 0)
		defer closeAll(alice, bob, carol)
		for room, access := range map[string]client.Access{"news": client.AccessChannel, "lobby": client.AccessOpen} {
			_, err := alice.Create(t.Context(), room, access)
			ok(t, err)
		}
		f, _ := w.send(alice, "lobby", "x", []byte("text"))
		if _, err := w.uploadURL(bob, "news", "text"); wire.Code(err) != wire.CodeForbidden {
			t.Errorf("a reader's upload returned %v", err)
		}
		ofAlice, ofBob, ofCarol := w.fileURLs(alice, f.ID), w.fileURLs(bob, f.ID), w.fileURLs(carol, f.ID)
		say(t, alice, client.Message{Room: "lobby", Kind: client.KindMute, Detail: &client.Detail{Subject: "bob", Until: time.Now().Add(time.Hour)}})
		time.Sleep(time.Second)
		w.expectURLStatus("muted", 0, http.StatusForbidden, ofBob[0])
		w.expectURLStatus("muted", 0, http.StatusOK, ofBob[1])
		b := w.backend(w.key, server, 1)
		_, err := b.DisconnectUser(t.Context(), &apiv1.DisconnectUserRequest{User: "bob"})
		ok(t, err)
		w.expectURLStatus("revoked", 1, http.StatusUnauthorized, ofBob...)

		body, stalled := io.Pipe()
		defer stalled.Close()
		request, err := http.NewRequest(http.MethodPut, b.url+ofCarol[0], body)
		ok(t, err)
		start := time.Now()
		time.AfterFunc(5*time.Second, func() { w.consoleOperate("apps.keys.delete", rand.Text(), "demo", "spare") })
		if response, err := b.http.Do(request); err == nil {
			_ = response.Body.Close()
		}
		if took := time.Since(start); took < 5*time.Second || took > 7*time.Second {
			t.Errorf("a stalled upload ended after %v, and its key was deleted after 5s", took)
		}
		w.expectURLStatus("key deleted", 1, http.StatusUnauthorized, ofCarol...)
		w.expectURLStatus("unaffected", 1, http.StatusOK, ofAlice...)
	})
}

func TestFileURLsOfRemovedUser(t *testing.T) {
	inProduction(t, []string{"fra"}, func(t *testing.T, w *functionWorld) {
		alice, bob := w.user("alice", 0), w.user("bob", 0)
		_, err := alice.Create(t.Context(), "lobby", client.AccessGroup)
		ok(t, err)
		w.post(alice, invitation("lobby", "bob"))
		w.post(bob, client.Message{Room: "lobby", Kind: client.KindJoin})
		f, _ := w.world.send(alice, "lobby", "x", []byte("text"))
		ofAlice, ofBob := w.fileURLs(alice, f.ID), w.fileURLs(bob, f.ID)
		w.expectURLStatus("member", 0, http.StatusOK, ofBob...)
		w.post(alice, client.Message{Room: "lobby", Kind: client.KindKick, Detail: &client.Detail{Subject: "bob"}})
		w.expectURLStatus("kicked", 0, http.StatusForbidden, ofBob...)
		w.expectURLStatus("owner", 0, http.StatusOK, ofAlice...)

		closeAll(alice, bob)
		_, err = w.world.backend(w.key, server, 0).DisconnectUser(t.Context(), &apiv1.DisconnectUserRequest{User: "alice"})
		ok(t, err)
		w.stopAll()
		time.Sleep(20 * time.Hour)
		w.startAll()
		w.expectURLStatus("long after the revocation", 0, http.StatusUnauthorized, ofAlice[0])
	})
}

func TestUploadSurvivesKeyRotation(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "fra")
		w.startAll()
		defer w.stopAll()
		closeAll(w.dial("bob", 0))
		var rotated atomic.Bool
		keys := map[bool]edge.Key{false: w.addKey("demo", "old"), true: w.key}
		tr := &quic.Transport{Conn: w.net.Conn("10.0.0.200:9000")}
		defer tr.Close()
		cfg := w.clientConfig(w.key, "alice", tr, func() string { return "10.0.0.200" }, 0)
		cfg.Token = func(context.Context) (string, error) {
			return edge.Mint(keys[rotated.Load()], edge.Claims{User: "alice", Expires: time.Now().Add(time.Hour)})
		}
		alice, err := client.Dial(t.Context(), cfg)
		ok(t, err)
		defer alice.Close()
		content := grain(1, 200_000)
		f, err := alice.Upload(t.Context(), "lobby", "x", "", bytes.NewReader(content), func(sent, _ int64) {
			if sent > 50_000 && !rotated.Swap(true) {
				w.consoleOperate("apps.keys.delete", rand.Text(), "demo", "old")
				time.Sleep(3 * time.Second)
			}
		})
		ok(t, err)
		w.expectFileContent(alice, "lobby", f, content)
	})
}

func (w *world) expectFileContent(c *client.Client, room string, f client.File, want []byte) {
	w.t.Helper()
	if got, err := download(c, room, f.ID); err != nil || !bytes.Equal(got, want) {
		w.t.Errorf("%s in %s: got %d of %d bytes, %v", f.Name, room, len(got), len(want), err)
	}
}

func TestUnusedFiles(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "fra", "fra", "fra")
		w.startAll()
		defer w.stopAll()
		alice := w.dial("alice", 1)
		defer alice.Close()
		sent, _ := w.send(alice, "lobby", "sent", []byte("in a message"))
		unused, err := alice.Upload(t.Context(), "lobby", "x", "", strings.NewReader("never sent"), nil)
		ok(t, err)
		b := w.backend(w.key, server, 0)
		files := apiv1.NewFileServiceClient(b.http, b.url)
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
			if _, err := w.first().Operate(t.Context(), admin.DeleteUnusedFile.Name, "demo", "lobby", id); wire.Code(err) != want {
				t.Errorf("deleting %s returned %v, want %s", id, err, want)
			}
		}
		result, err := files.DeleteUnusedFile(t.Context(), &apiv1.DeleteUnusedFileRequest{Room: "lobby", FileId: unused.ID})
		time.Sleep(2 * time.Second)
		if left := w.fileObjectsWith("never sent"); err != nil || !result.Deleted || len(left) > 0 {
			t.Errorf("the deletion returned %v, %v and left %q", result, err, left)
		}
		w.expectFileContent(alice, "lobby", sent, []byte("in a message"))
		w.stop("fra-3")
		time.Sleep(5 * time.Second)
		if list, err := files.ListUnusedFiles(t.Context(), &apiv1.ListUnusedFilesRequest{}); err != nil || len(list.Problems) == 0 {
			t.Errorf("with a node down, got %v, %v", list, err)
		}
	})
}

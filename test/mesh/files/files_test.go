package files_test

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"image"
	"image/color"
	"image/png"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling"
	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/seal"
	"github.com/starling-im/starling/wire"
)

// A file uploaded in one region can be read in another. A user who may not read the room gets
// nothing, and neither does a request through another room. When its message is recalled, the file
// is removed from all disks.
func TestFiles(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad", "sin")
		w.StartAll() // below feature level 5, a deleted message may not say which file it had
		alice, bob, eve := w.Dial("alice", 0), w.Dial("bob", 1), w.Dial("eve", 2)
		defer simcluster.CloseAll(alice, bob, eve)
		dm := client.DirectRoom("alice", "bob")
		content := simcluster.Grain(1, 5<<20)
		f, seq := w.Send(alice, dm, "noise.bin", content)
		if got, err := simcluster.Download(bob, dm, f.ID); err != nil || !bytes.Equal(got, content) {
			t.Errorf("bob gets %d bytes, %v", len(got), err)
		}
		for _, room := range []string{dm, "lobby"} {
			if got, err := simcluster.Download(eve, room, f.ID); wire.Code(err) != wire.CodeNotFound {
				t.Errorf("eve gets %d bytes in %s, %v", len(got), room, err)
			}
		}
		simcluster.Say(t, alice, client.Message{Room: dm, Kind: client.KindRecall, Detail: &client.Detail{Target: seq}})
		w.AwaitFileCleanup()
		if _, err := simcluster.Download(bob, dm, f.ID); wire.Code(err) != wire.CodeNotFound {
			t.Errorf("after the recall bob gets %v", err)
		}
		if n := w.Stored(); n > 0 {
			t.Errorf("%d files are left of one that was taken back", n)
		}
		w.StopAll()
	})
}

// Any node serves a file link, with the headers that browsers need and with range requests. A link
// is valid for minutes and cannot be altered.
func TestLinksToFiles(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad")
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		alice := w.Dial("alice", 0)
		defer simcluster.CloseAll(alice)
		picture := image.NewNRGBA(image.Rect(0, 0, 1000, 500))
		picture.Set(1, 1, color.NRGBA{200, 0, 0, 255})
		encoded, last := new(bytes.Buffer), ""
		ok(t, png.Encode(encoded, picture))
		for _, x := range []struct{ name, content, kind, how, policy string }{
			{"a.png", encoded.String(), "image/png", "inline", "default-src 'none'; frame-ancestors 'none'"},
			{"b.png", "<html><script>alert(1)</script>", "text/html; charset=utf-8", "attachment", "sandbox; default-src 'none'"},
			{"c.txt", "hello", "text/plain; charset=utf-8", "inline", "default-src 'none'; frame-ancestors 'none'"},
		} {
			f, _ := w.Send(alice, "lobby", x.name, []byte(x.content))
			is := simcluster.Query[starling.FileInfo](t, alice, "files.show", "lobby", f.ID)
			for i := range w.Peers {
				answer, text := w.Over(i, "GET", is.URL, nil)
				h := answer.Header
				if text != x.content || h.Get("Content-Type") != x.kind || h.Get("Content-Disposition") != x.how+"; filename="+x.name ||
					h.Get("Content-Security-Policy") != x.policy || h.Get("X-Content-Type-Options") != "nosniff" {
					t.Errorf("%s at node %d: %d bytes, %v", x.name, i, len(text), h)
				}
			}
			if answer, text := w.Over(1, "GET", is.URL, nil, "Range", "bytes=1-3"); answer.StatusCode != http.StatusPartialContent || text != x.content[1:4] {
				t.Errorf("a part of %s is %q, %s", x.name, text, answer.Status)
			}
			if x.name == "a.png" {
				_, text := w.Over(1, "GET", is.Thumbnail, nil)
				little, err := png.DecodeConfig(strings.NewReader(text))
				if err != nil || little.Width != 960 || little.Height != 480 || is.Width != 1000 || is.Height != 500 {
					t.Errorf("the thumbnail has %v, %v, of %+v", little, err, is)
				}
			}
			forged := strings.Replace(is.URL, "/files/download/", "/files/upload/", 1)
			if answer, _ := w.Over(0, "HEAD", forged, nil); answer.StatusCode != http.StatusForbidden {
				t.Errorf("a link to read is one to write: %s", answer.Status)
			}
			last = is.URL
		}
		w.SkipTime(6 * time.Minute)
		if answer, text := w.Over(0, "GET", last, nil); answer.StatusCode != http.StatusForbidden {
			t.Errorf("after its time a link gives %q", text)
		}
		w.StopAll()
	})
}

// An upload resumes where it stopped: at the same node, at another one, and with a PUT from the
// beginning. Content with the wrong hash is rejected.
func TestUploadGoesOn(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad")
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		alice := w.Dial("alice", 0)
		defer simcluster.CloseAll(alice)
		content := simcluster.Grain(2, 5<<20)
		sum := sha256.Sum256(content)
		id := hex.EncodeToString(sum[:])
		up := simcluster.Query[starling.UploadInfo](t, alice, "upload.begin", "lobby", "x", strconv.Itoa(len(content)), id)
		at, half := 0, 3<<20
		for i, end := range []int{1000, half, len(content)} {
			answer, text := w.Over(i%2, "PATCH", up.URL, bytes.NewReader(content[at:end]), "Upload-Offset", strconv.Itoa(at))
			if answer.StatusCode != http.StatusNoContent || answer.Header.Get("Upload-Offset") != strconv.Itoa(end) {
				t.Fatalf("from %d to %d: %s %s", at, end, answer.Status, text)
			}
			if answer, _ := w.Over(1, "PATCH", up.URL, strings.NewReader("x"), "Upload-Offset", "7"); end < len(content) && answer.StatusCode != http.StatusConflict {
				t.Errorf("from a wrong offset: %s", answer.Status)
			}
			answer, _ = w.Over(1, "HEAD", up.URL, nil)
			if answer.Header.Get("Upload-Offset") != strconv.Itoa(end) || answer.Header.Get("Tus-Resumable") != "1.0.0" {
				t.Errorf("then it stands at %v", answer.Header)
			}
			at = end
		}
		if got, err := simcluster.Download(alice, "lobby", id); err != nil || !bytes.Equal(got, content) {
			t.Errorf("it comes back as %d bytes, %v", len(got), err)
		}
		wrong := simcluster.Query[starling.UploadInfo](t, alice, "upload.begin", "lobby", "x", "5", strings.Repeat("0", 64))
		if answer, text := w.Over(0, "PUT", wrong.URL, strings.NewReader("hello")); answer.StatusCode != http.StatusBadRequest || !strings.Contains(text, "bad_request") {
			t.Errorf("with another hash: %s %s", answer.Status, text)
		}

		b := w.Backend(w.Key, simcluster.Server, 1) // the same through a backend
		sum = sha256.Sum256([]byte("hello"))
		to, err := b.BeginUpload(t.Context(), &apiv1.BeginUploadRequest{Room: "lobby", Name: "hello.txt", Size: 5, Sha256: hex.EncodeToString(sum[:])})
		ok(t, err)
		w.Over(1, "PUT", to.Url, strings.NewReader("hello"))
		f, err := b.GetFile(t.Context(), &apiv1.GetFileRequest{Room: "lobby", FileId: to.FileId})
		if err != nil || f.Name != "hello.txt" || f.Size != 5 || f.Mime != "text/plain; charset=utf-8" || f.Until.AsTime().Before(time.Now()) {
			t.Errorf("a backend finds %v, %v", f, err)
		}
		b.HTTP.CloseIdleConnections()
		w.StopAll()
	})
}

// An upload resumes at the node that has its first part. Pages of any origin can read the response
// that another node proxies from there, and its error if the first node is down.
func TestUploadOverAnotherNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad", "sin")
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		alice := w.Dial("alice", 0)
		up := simcluster.Query[starling.UploadInfo](t, alice, "upload.begin", "lobby", "x", "5", strings.Repeat("0", 64))
		simcluster.CloseAll(alice)
		for _, status := range []int{http.StatusNoContent, http.StatusServiceUnavailable} {
			answer, text := w.Over(1, "PATCH", up.URL, strings.NewReader(""), "Upload-Offset", "0")
			if all := answer.Header.Values("Access-Control-Allow-Origin"); answer.StatusCode != status || !slices.Equal(all, []string{"*"}) {
				t.Errorf("%s %s is for pages of %q", answer.Status, text, all)
			}
			if status == http.StatusNoContent {
				w.Stop(w.Peers[0].ID)
			}
		}
		w.StopAll()
	})
}

// Identical content is stored once for all rooms of an app, and separately for another app. Quotas
// are enforced, and errors name the exceeded quota.
func TestQuotaOfFiles(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad")
		w.Other = edge.Key{ID: "other", App: "other", Secret: []byte("the key of the other app, long enough")}
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		alice, bob, mia := w.Dial("alice", 0), w.Dial("bob", 1), w.DialOf(w.Other, "mia", 1)
		defer simcluster.CloseAll(alice, bob, mia)
		content := simcluster.Grain(3, 1<<20)
		used := func(app string) uint64 {
			time.Sleep(3 * time.Minute) // until usage has been counted
			answer, err := w.First().Operate(t.Context(), "apps.usage", "2000-01-01", app)
			ok(t, err)
			var all []starling.UsageInfo
			ok(t, json.Unmarshal(answer, &all))
			return all[0].FileBytes >> 20
		}
		w.Send(alice, "lobby", "one", content)
		w.Send(bob, "garden", "two", content)
		w.Send(mia, "lobby", "three", content)
		if a, b := used("demo"), used("other"); a != 1 || b != 1 {
			t.Errorf("the apps have %d and %d MiB", a, b)
		}
		_, err := w.First().Operate(t.Context(), "apps.set", "1", "demo", "files=3000000", "file_size=2000000")
		ok(t, err)
		time.Sleep(5 * time.Second)
		refused := func(size int) string {
			_, err := alice.Upload(t.Context(), "lobby", "x", "", bytes.NewReader(simcluster.Grain(4, size)), nil)
			e := wire.AsError(err)
			return fmt.Sprint(e.Code, " ", e.Quota, " ", e.Limit)
		}
		if is := refused(2_100_000); is != "too_large file_size 2000000" {
			t.Errorf("a large file: %s", is)
		}
		w.Send(alice, "lobby", "four", simcluster.Grain(5, 1_500_000))
		time.Sleep(3 * time.Minute)
		if is := refused(1_000_000); is != "too_many files 3000000" {
			t.Errorf("too much in all: %s", is)
		}
		w.StopAll()
	})
}

// Files of apps with a content key are encrypted on all disks, and are deleted with their room.
func TestSealedFiles(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewSealed(t, seal.NewKey("demo", time.Now()))
		alice, bob := w.Dial("alice", 0), w.Dial("bob", 1)
		defer simcluster.CloseAll(alice, bob)
		const team = "the-private-team" // megabytes of ciphertext can contain a short name by chance
		secret := []byte("dGhlIHNlY3JldCBvZiBib2I")
		content := bytes.Repeat(secret, 100_000)
		_, err := alice.Create(t.Context(), team, client.AccessGroup)
		ok(t, err)
		f, _ := w.Send(alice, team, "secret-name", content)
		if got, err := simcluster.Download(alice, team, f.ID); err != nil || !bytes.Equal(got, content) {
			t.Errorf("alice gets %d bytes, %v", len(got), err)
		}
		if _, err := simcluster.Download(bob, team, f.ID); wire.Code(err) != wire.CodeNotFound {
			t.Errorf("bob, who is not of the team, gets %v", err)
		}
		seen := 0
		ok(t, filepath.WalkDir(w.Dir, func(name string, e fs.DirEntry, err error) error {
			if err != nil || e.IsDir() || !strings.Contains(name, "files") {
				return err
			}
			b, err := os.ReadFile(name)
			for _, text := range []string{string(secret), f.ID, "secret-name", team} {
				if strings.Contains(string(b)+name[len(w.Dir):], text) {
					t.Errorf("%s has %q", name, text)
				}
			}
			seen++
			return err
		}))
		if seen < 3 {
			t.Errorf("there are only %d files", seen)
		}
		simcluster.Say(t, alice, client.Message{Room: team, Kind: client.KindDelete})
		time.Sleep(4 * time.Minute)
		if n := w.Stored(); n != 0 {
			t.Errorf("%d objects are left of a room that was deleted", n)
		}
		w.StopAll()
	})
}

// A decommissioned node hands off its files to other nodes.
func TestFilesOfNodeThatLeaves(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "fra", "fra", "fra")
		w.Survive = geo.SurviveNode
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		alice, bob := w.Dial("alice", 3), w.Dial("bob", 0)
		defer simcluster.CloseAll(alice, bob)
		content := simcluster.Grain(6, 3<<20)
		f, _ := w.Send(alice, "lobby", "x", content)
		goes := w.Peers[3].ID
		_, err := w.First().Operate(t.Context(), "node.leave", "l1", goes)
		ok(t, err)
		if err := w.Died(goes, 10*time.Minute); err != nil {
			t.Errorf("%s ends with %v", goes, err)
		}
		if w.Nodes[goes] != nil {
			t.Fatalf("%s is still there", goes)
		}
		if got, err := simcluster.Download(bob, "lobby", f.ID); err != nil || !bytes.Equal(got, content) {
			t.Errorf("then bob gets %d bytes, %v", len(got), err)
		}
		w.StopAll()
	})
}

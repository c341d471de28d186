package mesh_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"image"
	"image/color"
	"image/png"
	"io"
	"io/fs"
	"math/rand/v2"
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
	"github.com/starling-im/starling/seal"
	"github.com/starling-im/starling/wire"
)

// grain returns incompressible content of no recognizable type.
func grain(seed uint64, size int) []byte {
	b := make([]byte, size)
	r := rand.NewChaCha8([32]byte{byte(seed)})
	_, _ = r.Read(b)
	return b
}

// send uploads content to a room and posts a message with it.
func (w *world) send(c *client.Client, room, name string, content []byte) (client.File, uint64) {
	w.t.Helper()
	f, err := c.Upload(w.t.Context(), room, name, "", bytes.NewReader(content), nil)
	ok(w.t, err)
	return f, say(w.t, c, f.Message(room))
}

// stored counts the file objects in the directories of all nodes.
func (w *world) stored() (objects int) {
	for _, p := range w.peers {
		err := filepath.WalkDir(filepath.Join(w.path(p.ID), "files"), func(_ string, e fs.DirEntry, err error) error {
			if err == nil && !e.IsDir() {
				objects++
			}
			return nil
		})
		ok(w.t, err)
	}
	return objects
}

func closeAll(all ...*client.Client) {
	for _, c := range all {
		_ = c.Close()
	}
}

func download(c *client.Client, room, id string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	got, told := new(bytes.Buffer), [2]int64{}
	_, err := c.Download(ctx, room, id, got, func(n, all int64) { told = [2]int64{n, all} })
	if n := int64(got.Len()); err == nil && told != [2]int64{n, n} {
		err = fmt.Errorf("of %d bytes it is told that there are %v", n, told)
	}
	return got.Bytes(), err
}

// A file uploaded in one region can be read in another. A user who may not read the room gets
// nothing, and neither does a request through another room. When its message is recalled, the file
// is removed from all disks.
func TestFiles(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "fra", "iad", "sin")
		for _, p := range w.peers {
			w.start(p.ID)
		}
		alice, bob, eve := w.dial("alice", 0), w.dial("bob", 1), w.dial("eve", 2)
		defer closeAll(alice, bob, eve)
		dm := client.DirectRoom("alice", "bob")
		content := grain(1, 5<<20)
		f, seq := w.send(alice, dm, "noise.bin", content)
		if got, err := download(bob, dm, f.ID); err != nil || !bytes.Equal(got, content) {
			t.Errorf("bob gets %d bytes, %v", len(got), err)
		}
		for _, room := range []string{dm, "lobby"} {
			if got, err := download(eve, room, f.ID); wire.Code(err) != wire.CodeNotFound {
				t.Errorf("eve gets %d bytes in %s, %v", len(got), room, err)
			}
		}
		say(t, alice, client.Message{Room: dm, Kind: client.KindRecall, Detail: &client.Detail{Target: seq}})
		w.awaitFileCleanup()
		if _, err := download(bob, dm, f.ID); wire.Code(err) != wire.CodeNotFound {
			t.Errorf("after the recall bob gets %v", err)
		}
		if n := w.stored(); n > 0 {
			t.Errorf("%d files are left of one that was taken back", n)
		}
		w.stopAll()
	})
}

// over makes an HTTP request to a node, from next to it and without a token.
func (w *world) over(i int, method, path string, body io.Reader, headers ...string) (*http.Response, string) {
	w.t.Helper()
	b := w.backend(w.key, edge.Claims{User: "nobody"}, i)
	r, err := http.NewRequest(method, b.url+path, body)
	ok(w.t, err)
	r.Header.Set("Authorization", "none")
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	answer, err := b.http.Do(r)
	ok(w.t, err)
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	ok(w.t, err)
	return answer, string(text)
}

func query[T any](t *testing.T, c *client.Client, what string, args ...string) (is T) {
	t.Helper()
	answer, err := c.Query(t.Context(), what, args...)
	ok(t, err)
	ok(t, json.Unmarshal(answer, &is))
	return is
}

// Any node serves a file link, with the headers that browsers need and with range requests. A link
// is valid for minutes and cannot be altered.
func TestLinksToFiles(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "fra", "iad")
		for _, p := range w.peers {
			w.start(p.ID)
		}
		alice := w.dial("alice", 0)
		defer closeAll(alice)
		picture := image.NewNRGBA(image.Rect(0, 0, 1000, 500))
		picture.Set(1, 1, color.NRGBA{200, 0, 0, 255})
		encoded, last := new(bytes.Buffer), ""
		ok(t, png.Encode(encoded, picture))
		for _, x := range []struct{ name, content, kind, how, policy string }{
			{"a.png", encoded.String(), "image/png", "inline", "default-src 'none'; frame-ancestors 'none'"},
			{"b.png", "<html><script>alert(1)</script>", "text/html; charset=utf-8", "attachment", "sandbox; default-src 'none'"},
			{"c.txt", "hello", "text/plain; charset=utf-8", "inline", "default-src 'none'; frame-ancestors 'none'"},
		} {
			f, _ := w.send(alice, "lobby", x.name, []byte(x.content))
			is := query[starling.FileInfo](t, alice, "files.show", "lobby", f.ID)
			for i := range w.peers {
				answer, text := w.over(i, "GET", is.URL, nil)
				h := answer.Header
				if text != x.content || h.Get("Content-Type") != x.kind || h.Get("Content-Disposition") != x.how+"; filename="+x.name ||
					h.Get("Content-Security-Policy") != x.policy || h.Get("X-Content-Type-Options") != "nosniff" {
					t.Errorf("%s at node %d: %d bytes, %v", x.name, i, len(text), h)
				}
			}
			if answer, text := w.over(1, "GET", is.URL, nil, "Range", "bytes=1-3"); answer.StatusCode != http.StatusPartialContent || text != x.content[1:4] {
				t.Errorf("a part of %s is %q, %s", x.name, text, answer.Status)
			}
			if x.name == "a.png" {
				_, text := w.over(1, "GET", is.Thumbnail, nil)
				little, err := png.DecodeConfig(strings.NewReader(text))
				if err != nil || little.Width != 960 || little.Height != 480 || is.Width != 1000 || is.Height != 500 {
					t.Errorf("the thumbnail has %v, %v, of %+v", little, err, is)
				}
			}
			forged := strings.Replace(is.URL, "/files/download/", "/files/upload/", 1)
			if answer, _ := w.over(0, "HEAD", forged, nil); answer.StatusCode != http.StatusForbidden {
				t.Errorf("a link to read is one to write: %s", answer.Status)
			}
			last = is.URL
		}
		w.skip(6 * time.Minute)
		if answer, text := w.over(0, "GET", last, nil); answer.StatusCode != http.StatusForbidden {
			t.Errorf("after its time a link gives %q", text)
		}
		w.stopAll()
	})
}

// An upload resumes where it stopped: at the same node, at another one, and with a PUT from the
// beginning. Content with the wrong hash is rejected.
func TestUploadGoesOn(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "fra", "iad")
		for _, p := range w.peers {
			w.start(p.ID)
		}
		alice := w.dial("alice", 0)
		defer closeAll(alice)
		content := grain(2, 5<<20)
		sum := sha256.Sum256(content)
		id := hex.EncodeToString(sum[:])
		up := query[starling.UploadInfo](t, alice, "upload.begin", "lobby", "x", strconv.Itoa(len(content)), id)
		at, half := 0, 3<<20
		for i, end := range []int{1000, half, len(content)} {
			answer, text := w.over(i%2, "PATCH", up.URL, bytes.NewReader(content[at:end]), "Upload-Offset", strconv.Itoa(at))
			if answer.StatusCode != http.StatusNoContent || answer.Header.Get("Upload-Offset") != strconv.Itoa(end) {
				t.Fatalf("from %d to %d: %s %s", at, end, answer.Status, text)
			}
			if answer, _ := w.over(1, "PATCH", up.URL, strings.NewReader("x"), "Upload-Offset", "7"); end < len(content) && answer.StatusCode != http.StatusConflict {
				t.Errorf("from a wrong offset: %s", answer.Status)
			}
			answer, _ = w.over(1, "HEAD", up.URL, nil)
			if answer.Header.Get("Upload-Offset") != strconv.Itoa(end) || answer.Header.Get("Tus-Resumable") != "1.0.0" {
				t.Errorf("then it stands at %v", answer.Header)
			}
			at = end
		}
		if got, err := download(alice, "lobby", id); err != nil || !bytes.Equal(got, content) {
			t.Errorf("it comes back as %d bytes, %v", len(got), err)
		}
		wrong := query[starling.UploadInfo](t, alice, "upload.begin", "lobby", "x", "5", strings.Repeat("0", 64))
		if answer, text := w.over(0, "PUT", wrong.URL, strings.NewReader("hello")); answer.StatusCode != http.StatusBadRequest || !strings.Contains(text, "bad_request") {
			t.Errorf("with another hash: %s %s", answer.Status, text)
		}

		b := w.backend(w.key, server, 1) // the same through a backend
		sum = sha256.Sum256([]byte("hello"))
		to, err := b.BeginUpload(t.Context(), &apiv1.BeginUploadRequest{Room: "lobby", Name: "hello.txt", Size: 5, Sha256: hex.EncodeToString(sum[:])})
		ok(t, err)
		w.over(1, "PUT", to.Url, strings.NewReader("hello"))
		f, err := b.GetFile(t.Context(), &apiv1.GetFileRequest{Room: "lobby", FileId: to.FileId})
		if err != nil || f.Name != "hello.txt" || f.Size != 5 || f.Mime != "text/plain; charset=utf-8" || f.Until.AsTime().Before(time.Now()) {
			t.Errorf("a backend finds %v, %v", f, err)
		}
		b.http.CloseIdleConnections()
		w.stopAll()
	})
}

// An upload resumes at the node that has its first part. Pages of any origin can read the response
// that another node proxies from there, and its error if the first node is down.
func TestUploadOverAnotherNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "fra", "iad", "sin")
		for _, p := range w.peers {
			w.start(p.ID)
		}
		alice := w.dial("alice", 0)
		up := query[starling.UploadInfo](t, alice, "upload.begin", "lobby", "x", "5", strings.Repeat("0", 64))
		closeAll(alice)
		for _, status := range []int{http.StatusNoContent, http.StatusServiceUnavailable} {
			answer, text := w.over(1, "PATCH", up.URL, strings.NewReader(""), "Upload-Offset", "0")
			if all := answer.Header.Values("Access-Control-Allow-Origin"); answer.StatusCode != status || !slices.Equal(all, []string{"*"}) {
				t.Errorf("%s %s is for pages of %q", answer.Status, text, all)
			}
			if status == http.StatusNoContent {
				w.stop(w.peers[0].ID)
			}
		}
		w.stopAll()
	})
}

// Identical content is stored once for all rooms of an app, and separately for another app. Quotas
// are enforced, and errors name the exceeded quota.
func TestQuotaOfFiles(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "fra", "iad")
		w.other = edge.Key{ID: "other", App: "other", Secret: []byte("the key of the other app, long enough")}
		for _, p := range w.peers {
			w.start(p.ID)
		}
		alice, bob, mia := w.dial("alice", 0), w.dial("bob", 1), w.dialOf(w.other, "mia", 1)
		defer closeAll(alice, bob, mia)
		content := grain(3, 1<<20)
		used := func(app string) uint64 {
			time.Sleep(3 * time.Minute) // until usage has been counted
			answer, err := w.first().Operate(t.Context(), "apps.usage", "2000-01-01", app)
			ok(t, err)
			var all []starling.UsageInfo
			ok(t, json.Unmarshal(answer, &all))
			return all[0].FileBytes >> 20
		}
		w.send(alice, "lobby", "one", content)
		w.send(bob, "garden", "two", content)
		w.send(mia, "lobby", "three", content)
		if a, b := used("demo"), used("other"); a != 1 || b != 1 {
			t.Errorf("the apps have %d and %d MiB", a, b)
		}
		_, err := w.first().Operate(t.Context(), "apps.set", "1", "demo", "files=3000000", "file_size=2000000")
		ok(t, err)
		time.Sleep(5 * time.Second)
		refused := func(size int) string {
			_, err := alice.Upload(t.Context(), "lobby", "x", "", bytes.NewReader(grain(4, size)), nil)
			e := wire.AsError(err)
			return fmt.Sprint(e.Code, " ", e.Quota, " ", e.Limit)
		}
		if is := refused(2_100_000); is != "too_large file_size 2000000" {
			t.Errorf("a large file: %s", is)
		}
		w.send(alice, "lobby", "four", grain(5, 1_500_000))
		time.Sleep(3 * time.Minute)
		if is := refused(1_000_000); is != "too_many files 3000000" {
			t.Errorf("too much in all: %s", is)
		}
		w.stopAll()
	})
}

// Files of apps with a content key are encrypted on all disks, and are deleted with their room.
func TestSealedFiles(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newSealed(t, seal.NewKey("demo", time.Now()))
		alice, bob := w.dial("alice", 0), w.dial("bob", 1)
		defer closeAll(alice, bob)
		const team = "the-private-team" // megabytes of ciphertext can contain a short name by chance
		secret := []byte("dGhlIHNlY3JldCBvZiBib2I")
		content := bytes.Repeat(secret, 100_000)
		_, err := alice.Create(t.Context(), team, client.AccessGroup)
		ok(t, err)
		f, _ := w.send(alice, team, "secret-name", content)
		if got, err := download(alice, team, f.ID); err != nil || !bytes.Equal(got, content) {
			t.Errorf("alice gets %d bytes, %v", len(got), err)
		}
		if _, err := download(bob, team, f.ID); wire.Code(err) != wire.CodeNotFound {
			t.Errorf("bob, who is not of the team, gets %v", err)
		}
		seen := 0
		ok(t, filepath.WalkDir(w.dir, func(name string, e fs.DirEntry, err error) error {
			if err != nil || e.IsDir() || !strings.Contains(name, "files") {
				return err
			}
			b, err := os.ReadFile(name)
			for _, text := range []string{string(secret), f.ID, "secret-name", team} {
				if strings.Contains(string(b)+name[len(w.dir):], text) {
					t.Errorf("%s has %q", name, text)
				}
			}
			seen++
			return err
		}))
		if seen < 3 {
			t.Errorf("there are only %d files", seen)
		}
		say(t, alice, client.Message{Room: team, Kind: client.KindDelete})
		time.Sleep(4 * time.Minute)
		if n := w.stored(); n != 0 {
			t.Errorf("%d objects are left of a room that was deleted", n)
		}
		w.stopAll()
	})
}

// A decommissioned node hands off its files to other nodes.
func TestFilesOfNodeThatLeaves(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "fra", "fra", "fra", "fra")
		w.survive = geo.SurviveNode
		for _, p := range w.peers {
			w.start(p.ID)
		}
		alice, bob := w.dial("alice", 3), w.dial("bob", 0)
		defer closeAll(alice, bob)
		content := grain(6, 3<<20)
		f, _ := w.send(alice, "lobby", "x", content)
		goes := w.peers[3].ID
		_, err := w.first().Operate(t.Context(), "node.leave", "l1", goes)
		ok(t, err)
		if err := w.died(goes, 10*time.Minute); err != nil {
			t.Errorf("%s ends with %v", goes, err)
		}
		if w.nodes[goes] != nil {
			t.Fatalf("%s is still there", goes)
		}
		if got, err := download(bob, "lobby", f.ID); err != nil || !bytes.Equal(got, content) {
			t.Errorf("then bob gets %d bytes, %v", len(got), err)
		}
		w.stopAll()
	})
}

package mesh_test

import (
	"bytes"
	"image"
	"image/png"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/seal"
)

// An encrypted image opens with its thumbnail everywhere, whether its room is in a cloud with a bucket
// or at either of two sites.
func TestEncryptedImagesBetweenSites(t *testing.T) {
	withCopies(t, "fra", func(t *testing.T, w *world) {
		w.useCloudBucket()
		w.write("content.keys", []byte(seal.NewKey("demo", time.Now())))
		withBucket := w.before
		w.before = func(n *nodeSetup) {
			withBucket(n)
			n.Config.ContentKeys = w.path("content.keys")
		}
		plant := w.startPlant(1)[0]
		ship := w.addSite("ship", 1, "demo")[0]
		time.Sleep(15 * time.Second)
		users := []*client.Client{w.dial("kai", 0), w.dial("pia", w.peerIndex(plant)), w.dial("ola", w.peerIndex(ship))}
		defer closeAll(users...)
		for n, room := range []string{"ship/deck", "plant/line", "office"} {
			picture, content := image.NewGray(image.Rect(0, 0, 1000, 50+n)), new(bytes.Buffer)
			copy(picture.Pix, grain(3, len(picture.Pix)))
			ok(t, png.Encode(content, picture))
			f, _ := w.send(users[1], room, "a.png", content.Bytes())
			if room == "office" {
				time.Sleep(time.Minute) // it moves to the bucket
			}
			for i, c := range users {
				if got, err := download(c, room, f.ID); err != nil || !bytes.Equal(got, content.Bytes()) {
					t.Fatalf("%s at %s: got %d bytes, %v", room, w.peers[i].ID, len(got), err)
				}
				_, thumbnail := w.over(i, "GET", query[admin.FileInfo](t, c, "files.show", room, f.ID).Thumbnail, nil)
				if _, _, err := image.Decode(strings.NewReader(thumbnail)); err != nil {
					t.Errorf("the thumbnail of %s at %s: %v", room, w.peers[i].ID, err)
				}
			}
		}
		for node, want := range map[string]int{"bucket": 1, "fra-1": 2, plant: 1, ship: 1} {
			got := 0
			ok(t, filepath.WalkDir(w.filesFolder(node), func(path string, _ fs.DirEntry, err error) error {
				if filepath.Base(path) == "done" {
					got++
				}
				return err
			}))
			if got != want {
				t.Errorf("%s stores %d files, want %d", node, got, want)
			}
		}
	})
}

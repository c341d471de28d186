package sites_test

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
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/seal"
)

// An encrypted image opens with its thumbnail everywhere, whether its room is in a cloud with a bucket
// or at either of two sites.
func TestEncryptedImagesBetweenSites(t *testing.T) {
	simcluster.WithCopies(t, "fra", func(t *testing.T, w *simcluster.World) {
		w.UseCloudBucket()
		w.Write("content.keys", []byte(seal.NewKey("demo", time.Now())))
		withBucket := w.Before
		w.Before = func(n *simcluster.NodeSetup) {
			withBucket(n)
			n.Config.ContentKeys = w.Path("content.keys")
		}
		plant := w.StartPlant(1)[0]
		ship := w.AddSite("ship", 1, "demo")[0]
		time.Sleep(15 * time.Second)
		users := []*client.Client{w.Dial("kai", 0), w.Dial("pia", w.PeerIndex(plant)), w.Dial("ola", w.PeerIndex(ship))}
		defer simcluster.CloseAll(users...)
		for n, room := range []string{"ship/deck", "plant/line", "office"} {
			picture, content := image.NewGray(image.Rect(0, 0, 1000, 50+n)), new(bytes.Buffer)
			copy(picture.Pix, simcluster.Grain(3, len(picture.Pix)))
			ok(t, png.Encode(content, picture))
			f, _ := w.Send(users[1], room, "a.png", content.Bytes())
			if room == "office" {
				time.Sleep(time.Minute) // it moves to the bucket
			}
			for i, c := range users {
				if got, err := simcluster.Download(c, room, f.ID); err != nil || !bytes.Equal(got, content.Bytes()) {
					t.Fatalf("%s at %s: got %d bytes, %v", room, w.Peers[i].ID, len(got), err)
				}
				_, thumbnail := w.Over(i, "GET", simcluster.Query[admin.FileInfo](t, c, "files.show", room, f.ID).Thumbnail, nil)
				if _, _, err := image.Decode(strings.NewReader(thumbnail)); err != nil {
					t.Errorf("the thumbnail of %s at %s: %v", room, w.Peers[i].ID, err)
				}
			}
		}
		for node, want := range map[string]int{"bucket": 1, "fra-1": 2, plant: 1, ship: 1} {
			got := 0
			ok(t, filepath.WalkDir(w.FilesFolder(node), func(path string, _ fs.DirEntry, err error) error {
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

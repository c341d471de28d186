package privacy_test

import (
	"bytes"
	"encoding/base64"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/starling-im/starling/internal/feature/offline"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// searchDisks returns the markers on all disks. A place is a node and one of these words:
//
//	disk       the store's files, also decompressed, with the values that it has deleted
//	folder     its other files
//	decrypted  its live records, of which those of functions and apps are always encrypted
//	history    a site's cache of other rooms, which is always encrypted too
//
// The app has no content key, so nothing else is encrypted at rest.
func (w *whereabouts) searchDisks() simcluster.Sightings {
	found := simcluster.Sightings{}
	for _, p := range w.Peers {
		node := w.Nodes[p.ID].Node
		ok(w.T, w.Disks[p.ID].EachWritten(func(_ string, data []byte) { scanBytes(found, p.ID+" disk", data) }))
		eachFile(w.StateWorld, w.Path(p.ID), func(data []byte) { scanBytes(found, p.ID+" folder", data) })
		node.EachStored(w.T, func(place, data string) {
			if strings.HasPrefix(place, "store ") { // the others are in memory
				scanBytes(found, p.ID+" decrypted", []byte(data))
			}
		})
		tails, err := filepath.Glob(filepath.Join(w.Path(p.ID), offline.Folder, "*", "*"))
		ok(w.T, err)
		for _, path := range tails {
			data, err := os.ReadFile(path)
			ok(w.T, err)
			name := offline.Folder + "/" + filepath.Base(path)
			data, err = node.Parts.Keys.Ring().ForStore("demo").OpenData("demo", name, data)
			ok(w.T, err)
			scanBytes(found, p.ID+" history", data)
		}
	}
	return found
}

// scanBytes is a faster Sightings.Scan, which also finds markers in base64.
func scanBytes(found simcluster.Sightings, place string, data []byte) {
	const longest = 60
	for _, after := range bytes.Split(data, []byte("zqmsg"))[1:] {
		found.Scan(place, "zqmsg"+string(after[:min(len(after), longest)]))
	}
	for _, start := range []string{"enFtc2", "pxbXNn", "6cW1zZ"} { // "zqmsg" at each of three offsets
		for _, after := range bytes.Split(data, []byte(start))[1:] {
			fragment := start + string(base64Start.Find(after[:min(len(after), longest)]))
			for _, before := range []string{"", "AH", "AAB"} { // the rest of the first quantum, at these offsets
				text, _ := base64.RawStdEncoding.DecodeString(before + fragment + "AAA") // all that precedes an error
				found.Scan(place, string(text))
			}
		}
	}
}

var base64Start = regexp.MustCompile(`^[A-Za-z0-9+/]*`)

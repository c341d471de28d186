package mesh_test

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// repairWithin is how long after the end of all faults a file may lack copies.
const repairWithin = 2 * time.Minute

// uploadLog records the files of a simulation.
type uploadLog struct {
	mu      sync.Mutex
	files   []*simulatedFile
	checked int          // how many of them an earlier check has downloaded
	faults  atomic.Int32 // calls of damageFiles that did damage
}

type simulatedFile struct {
	room, id, label string
	replicated      bool      // its room was reachable throughout the upload
	sent            bool      // its message was acknowledged
	waits           bool      // its message was scheduled, or accepted as a pending send
	forwarded       bool      // to forwardsRoom
	unshared        bool      // no forward was attempted
	deleted         time.Time // when the deletion of its message was acknowledged
}

const (
	forwardsRoom = "forwards"
	// refusedWithin is how long an uploader may open a deleted file, and releasedWithin how long a
	// store may keep it.
	refusedWithin, releasedWithin = 70 * time.Second, 11 * time.Minute
)

// addFiles adds a room for files, which moves once in each chapter. Even seeds have a bucket.
func (c *chances) addFiles() {
	if c.albums = []string{"album"}; c.seed%2 == 0 {
		c.bucket = c.regions[0]
	}
	for begins := time.Duration(0); begins+2*time.Minute < c.length; begins += chapter {
		c.add(begins+90*time.Second, "move album "+c.pick(c.regions...), 0)
	}
}

// uploadFiles sends files through random nodes until hush. It draws nothing from l.rng, so files do
// not change the other actions of a seed.
func (l *life) uploadFiles() {
	for k, album := range l.plan.albums {
		rng := rand.New(rand.NewPCG(l.Seed, uint64(l.wholes<<8+k)))
		l.Talk.Go(func() {
			for l.Silent.Err() == nil {
				if r := l.readers[rng.IntN(len(l.readers))]; r.app == l.Key.App {
					l.uploadFile(r, album)
					simcluster.Rest(l.Silent, time.Duration(rng.IntN(30_000))*time.Millisecond)
				}
			}
		})
	}
}

func (l *life) uploadFile(r reader, album string) {
	ctx, cancel := context.WithTimeout(l.Silent, 20*time.Second)
	defer cancel()
	log := &l.uploads
	log.mu.Lock()
	f := &simulatedFile{room: album, label: fmt.Sprint("file ", len(log.files))}
	use := len(log.files)
	log.files = append(log.files, f)
	log.mu.Unlock()

	serving, _ := r.c.Node() // not r.node, if that has drained
	stop := l.watchQuorum(r.c, room.ID{App: r.app, Room: album})
	file, err := r.c.Upload(ctx, album, f.label, "", bytes.NewReader(simcluster.Labeled(f.label)), nil)
	replicated := stop() && err == nil
	if copies := l.HoldersOf(f.label); replicated && len(copies) < 2 && !slices.Contains(copies, "bucket") {
		l.T.Errorf("seed %d: %s acknowledged %s with copies on %v", l.Seed, serving, f.label, copies)
	}
	result := simulatedFile{room: album, id: file.ID, label: f.label, replicated: replicated}
	if err == nil {
		result.use(ctx, r.c, file.Message(album), use)
	}
	log.mu.Lock()
	defer log.mu.Unlock()
	*f = result
}

// use sends a file in the nth of six ways, and records the outcomes that are certain.
func (f *simulatedFile) use(ctx context.Context, c *client.Client, m client.Message, n int) {
	var ack client.Ack
	publish := func(m client.Message) bool {
		var err error
		ack, err = c.Publish(ctx, m)
		return err == nil
	}
	switch n % 6 {
	case 0, 3:
		f.sent = publish(m)
	case 1: // a deleted text must not take the file along
		f.waits = publish(client.Later("reader", m, time.Now().Add(chapter+3*time.Minute)))
		if publish(client.Message{Room: f.room, Content: "typo"}) {
			publish(simcluster.Recalling(f.room, ack.Seq))
		}
	case 2:
		m.Level = client.LevelAccepted
		f.waits = publish(m)
		f.sent = f.waits && ack.Seq > 0
	case 4, 5:
		if publish(m) {
			seq := ack.Seq
			simcluster.Rest(ctx, time.Duration(n/6%2)*2*time.Second) // the stores may or may not see the message
			f.forwarded = n%6 == 5 && publish(client.Forwarding(f.room, seq, forwardsRoom))
			if publish(simcluster.Recalling(f.room, seq)) {
				f.deleted = time.Now()
			}
		}
	}
	f.unshared = n%6 == 4
}

// watchQuorum returns a function that reports whether a client's node has reached a majority of a
// room's voters all the time since, with no file deleted by a fault.
func (l *life) watchQuorum(c *client.Client, id room.ID) (stop func() bool) {
	ctx, cancel := context.WithCancel(l.T.Context())
	always, faults := make(chan bool), l.uploads.faults.Load()
	go func() {
		held := true
		for last := false; !last; simcluster.Rest(ctx, 10*time.Millisecond) {
			last = ctx.Err() != nil // the loss of a voter can be what ends the upload
			node, _ := c.Node()
			l.Lists.Lock()
			r := l.Nodes[node]
			l.Lists.Unlock()
			held = held && r != nil && r.Node.ReplicatesUploads(id)
		}
		always <- held
	}()
	return func() bool { cancel(); return <-always && faults == l.uploads.faults.Load() }
}

// damageFiles deletes or corrupts a stopped node's files. It spares a node with the only copy of a
// file that was uploaded while its room was unreachable.
func (l *life) damageFiles(node string, wipe bool) {
	l.uploads.mu.Lock()
	defer l.uploads.mu.Unlock()
	for _, f := range l.uploads.files[l.uploads.checked:] {
		if !f.replicated && slices.Equal(l.HoldersOf(f.label), []string{node}) {
			return
		}
	}
	l.uploads.faults.Add(1)
	if wipe {
		ok(l.T, os.RemoveAll(l.FilesFolder(node)))
	} else if n := len(l.uploads.files); n > 0 {
		l.Corrupt(node, l.uploads.files[n-1].label)
	}
}

// checkFiles requires that the file of each sent, waiting or forwarded message opens, and that no node
// serves that of a deleted one. The stores must then gain and lose their copies accordingly.
func (l *life) checkFiles() {
	log := &l.uploads // nothing uploads now
	readers := l.firstAppReaders()
	var downloads sync.WaitGroup
	for i, f := range log.files {
		c, file := readers[(i+l.wholes)%len(readers)].c, client.File{ID: f.id, Name: f.label}
		if f.sent || f.waits {
			l.did["files"]++
			downloads.Go(func() { l.ExpectFile(c, f.room, file) })
		}
		if f.forwarded {
			l.did["forwarded files"]++
			downloads.Go(func() { l.ExpectFile(c, forwardsRoom, file) })
		}
		if f.deletedFor(refusedWithin) {
			l.did["deleted files"]++
			for _, r := range readers {
				downloads.Go(func() { l.ExpectNoFile(r.c, f.room, f.id, wire.CodeNotFound, "has no file") })
			}
		}
		if i%8 == 7 { // a session limits its concurrent requests
			downloads.Wait()
		}
	}
	downloads.Wait()
	log.checked = len(log.files)
	released := slices.DeleteFunc(slices.Clone(log.files), func(f *simulatedFile) bool { return !f.unshared || !f.deletedFor(releasedWithin) })
	for deadline := time.Now().Add(repairWithin); ; time.Sleep(5 * time.Second) {
		lacking := append(l.lackingCopies(), l.surplusCopies(released)...)
		if len(lacking) == 0 {
			return
		}
		if time.Now().After(deadline) {
			l.T.Errorf("seed %d: %v after all faults ended: %v", l.Seed, repairWithin, lacking)
			return
		}
	}
}

func (f *simulatedFile) deletedFor(d time.Duration) bool {
	return !f.deleted.IsZero() && time.Since(f.deleted) > d
}

func (l *life) surplusCopies(released []*simulatedFile) (surplus []string) {
	for _, store := range append(l.Running(), "bucket") {
		has := l.LabeledParts(store)
		for _, f := range released {
			if has[f.label] != "" && !missedMessage(l.Story.World, store, f.id) {
				surplus = append(surplus, store+" keeps "+f.label)
			}
		}
	}
	return surplus
}

func (l *life) lackingCopies() (lacking []string) {
	inBucket := l.LabeledParts("bucket")
	for _, album := range l.plan.albums {
		for _, node := range l.ReplicasOfRoom(album) {
			has := l.LabeledParts(node)
			for _, f := range l.uploads.files {
				if (f.sent || f.waits) && f.room == album && has[f.label]+inBucket[f.label] == "" {
					lacking = append(lacking, node+" lacks "+f.label)
				}
			}
		}
	}
	return lacking
}

// missedMessage reports whether a store takes a file for unsent, and so keeps it for a day.
// TestWorldFilesAfterRestore checks the end of that day.
func missedMessage(w *simcluster.World, store, file string) bool {
	return slices.ContainsFunc(w.FileRecords(store), func(r simcluster.FileRecord) bool { return r.File == file && !r.Said })
}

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
	"github.com/starling-im/starling/room"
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
	replicated      bool // its room was reachable throughout the upload
	sent            bool // its message was acknowledged
}

// addFiles adds a room for files, which moves once in each chapter.
func (c *chances) addFiles() {
	c.albums = []string{"album"}
	for begins := time.Duration(0); begins+2*time.Minute < c.length; begins += chapter {
		c.add(begins+90*time.Second, "move album "+c.pick(c.regions...), 0)
	}
}

// uploadFiles sends files through random nodes until hush. It draws nothing from l.rng, so files do
// not change the other actions of a seed.
func (l *life) uploadFiles() {
	for k, album := range l.plan.albums {
		rng := rand.New(rand.NewPCG(l.seed, uint64(l.wholes<<8+k)))
		l.talk.Go(func() {
			for l.silent.Err() == nil {
				if r := l.readers[rng.IntN(len(l.readers))]; r.app == l.key.App {
					l.uploadFile(r, album)
					rest(l.silent, time.Duration(rng.IntN(30_000))*time.Millisecond)
				}
			}
		})
	}
}

func (l *life) uploadFile(r reader, album string) {
	ctx, cancel := context.WithTimeout(l.silent, 20*time.Second)
	defer cancel()
	log := &l.uploads
	log.mu.Lock()
	f := &simulatedFile{room: album, label: fmt.Sprint("file ", len(log.files))}
	log.files = append(log.files, f)
	log.mu.Unlock()

	serving, _ := r.c.Node() // not r.node, if that has drained
	stop := l.watchQuorum(r.c, room.ID{App: r.app, Room: album})
	file, err := r.c.Upload(ctx, album, f.label, "", bytes.NewReader(labeled(f.label)), nil)
	replicated := stop() && err == nil
	if copies := l.holdersOf(f.label); replicated && len(copies) < 2 {
		l.t.Errorf("seed %d: %s acknowledged %s with copies on %v", l.seed, serving, f.label, copies)
	}
	if err == nil {
		_, err = r.c.Publish(ctx, file.Message(album))
	}
	log.mu.Lock()
	defer log.mu.Unlock()
	f.id, f.replicated, f.sent = file.ID, replicated, err == nil
}

// watchQuorum returns a function that reports whether a client's node has reached a majority of a
// room's voters all the time since, with no file deleted by a fault.
func (l *life) watchQuorum(c *client.Client, id room.ID) (stop func() bool) {
	ctx, cancel := context.WithCancel(l.t.Context())
	always, faults := make(chan bool), l.uploads.faults.Load()
	go func() {
		held := true
		for last := false; !last; rest(ctx, 10*time.Millisecond) {
			last = ctx.Err() != nil // the loss of a voter can be what ends the upload
			node, _ := c.Node()
			l.lists.Lock()
			r := l.nodes[node]
			l.lists.Unlock()
			held = held && r != nil && r.node.ReplicatesUploads(id)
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
		if !f.replicated && slices.Equal(l.holdersOf(f.label), []string{node}) {
			return
		}
	}
	l.uploads.faults.Add(1)
	if wipe {
		ok(l.t, os.RemoveAll(l.filesFolder(node)))
	} else if n := len(l.uploads.files); n > 0 {
		l.corrupt(node, l.uploads.files[n-1].label)
	}
}

// checkFiles requires that the new files can be downloaded, and that every replica of a room gets an
// intact copy of each of the room's files.
func (l *life) checkFiles() {
	log := &l.uploads // nothing uploads now
	readers := slices.DeleteFunc(slices.Clone(l.readers), func(r reader) bool { return r.app != l.key.App })
	var downloads sync.WaitGroup
	for i, f := range log.files[log.checked:] {
		if f.sent {
			l.did["files"]++
			downloads.Go(func() { l.expectFile(readers[i%len(readers)].c, f.room, client.File{ID: f.id, Name: f.label}) })
		}
	}
	downloads.Wait()
	log.checked = len(log.files)
	for deadline := time.Now().Add(repairWithin); ; time.Sleep(5 * time.Second) {
		lacking := l.lackingCopies()
		if len(lacking) == 0 {
			return
		}
		if time.Now().After(deadline) {
			l.t.Errorf("seed %d: %v after all faults ended: %v", l.seed, repairWithin, lacking)
			return
		}
	}
}

func (l *life) lackingCopies() (lacking []string) {
	for _, album := range l.plan.albums {
		for _, node := range l.replicasOfRoom(album) {
			has := l.labeledParts(node)
			for _, f := range l.uploads.files {
				if f.sent && f.room == album && has[f.label] == "" {
					lacking = append(lacking, node+" lacks "+f.label)
				}
			}
		}
	}
	return lacking
}

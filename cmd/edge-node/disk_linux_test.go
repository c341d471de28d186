//go:build e2e

package main

import (
	"bufio"
	"bytes"
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/home"
	"github.com/starling-im/starling/cmd/edge-node/internal/nodecmd"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/wire"
)

// smallCluster is a cluster of processes, each with a small file system of its own.
type smallCluster struct {
	*fileCluster
	alice *client.Client

	mu    sync.Mutex
	acked map[string]map[uint64]string // by room and seq
}

func startSmallCluster(t *testing.T, sizes ...string) *smallCluster {
	c := &smallCluster{fileCluster: &fileCluster{joiner: newJoiner(t), nodes: map[int]*exec.Cmd{}}, acked: map[string]map[uint64]string{}}
	if errors.Is(syscall.Unmount(c.dir, 0), syscall.EPERM) {
		t.Skip("needs the right to mount a small disk: run as root")
	}
	for i, size := range sizes {
		smallDisk(t, c.folder(i+1), size)
	}
	cli.Must(c.command("cluster", "init", c.folder(1), "--open-app", "--regions", "fra", "--listen", c.addr(1)).Run())
	c.start(1, "--data", c.folder(1), "--limits", "bench")
	c.waitAlive("fra-1", 1)
	if len(sizes) == 3 {
		c.join(2, 2)
		c.join(3, 3)
		c.awaitVoters(3)
	}
	path := filepath.Join(c.dir, "mesh.json")
	cli.Must(os.WriteFile(path, []byte(c.at(1, "context", "--addr", c.addr(1))), 0o600))
	mesh, err := home.Load("", path)
	cli.Must(err)
	roots, err := mesh.Roots()
	cli.Must(err)
	tokens, err := cli.TokenSource(mesh, cli.DevApp, edge.Claims{User: "alice"})
	cli.Must(err)
	c.alice, err = client.Dial(t.Context(), client.Config{Addrs: []string{c.addr(1)}, Token: tokens, RootCAs: roots, ServerName: mesh.ServerName})
	cli.Must(err)
	t.Cleanup(func() { _ = c.alice.Close() })
	cli.Must(c.send("lobby", patience))
	return c
}

// send sends 16 KiB that do not compress, and records them if they are acknowledged.
func (c *smallCluster) send(room string, within time.Duration) error {
	ctx, cancel := context.WithTimeout(c.t.Context(), within)
	defer cancel()
	text := base64.StdEncoding.EncodeToString(incompressible(12 << 10))
	ack, err := c.alice.Publish(ctx, client.Message{Room: room, Content: text})
	if err == nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.acked[room] == nil {
			c.acked[room] = map[uint64]string{}
		}
		c.acked[room][ack.Seq] = text
	}
	return err
}

func incompressible(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.Read(b)
	return b
}

func (c *smallCluster) upload(room string) error {
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	defer cancel()
	file, err := c.alice.Upload(ctx, room, "data.bin", "", bytes.NewReader(incompressible(2<<20)), nil)
	if err == nil {
		_, err = c.alice.Publish(ctx, file.Message(room))
	}
	return err
}

// untilRefused repeats a write in some goroutines, and checks the errors that end them.
func (c *smallCluster) untilRefused(writers int, write func() error) {
	var running sync.WaitGroup
	for range writers {
		running.Go(func() {
			err := write()
			for err == nil || client.ErrorCode(err) == wire.CodeOutOfOrder { // it was behind a refused send
				err = write()
			}
			if !strings.Contains(err.Error(), "disk space") || strings.Contains(err.Error(), c.dir) {
				c.t.Errorf("the error must name the cause and no path: %v", err)
			} else {
				c.t.Logf("refused with %v MiB free: %v", c.free(), err)
			}
		})
	}
	running.Wait()
	c.verify()
}

// checkWaitingCommand checks that "messages send" does not wait for disk space in silence.
func (c *smallCluster) checkWaitingCommand() {
	ctx, cancel := context.WithTimeout(c.t.Context(), 4*time.Minute)
	defer cancel()
	stderr, w := io.Pipe()
	go func() {
		defer w.Close()
		for status := exitOK; status == exitOK; { // a reclaim can free a little space
			text := base64.StdEncoding.EncodeToString(incompressible(12 << 10))
			status = run(ctx, []string{"messages", "send", "flood", text, "--home", c.home, "--data", c.folder(1)}, nil, io.Discard, w)
		}
	}()
	line, _ := bufio.NewReader(stderr).ReadString('\n')
	cancel()
	_, _ = io.Copy(io.Discard, stderr)
	if !strings.Contains(line, "no acknowledgement yet") {
		c.t.Errorf("the command printed %q", line)
	}
}

// resumes waits until a write succeeds.
func (c *smallCluster) resumes(what string, write func() error) {
	start := time.Now()
	var last error
	defer func() {
		if last != nil { // waitWithin has ended the test
			c.t.Logf("the last error, with %v MiB free: %v", c.free(), last)
		}
	}()
	waitWithin(c.t, 4*time.Minute, what, func() bool {
		passes(c.t.Context(), time.Second)
		last = write()
		return last == nil
	})
	c.t.Logf("%s after %v, with %v MiB free", what, time.Since(start).Round(time.Second), c.free())
	c.verify()
}

func (c *smallCluster) free() (mebibytes []int64) {
	for n := range len(c.nodes) {
		var disk syscall.Statfs_t
		cli.Must(syscall.Statfs(c.folder(n+1), &disk))
		mebibytes = append(mebibytes, int64(disk.Bavail)*disk.Bsize>>20)
	}
	return mebibytes
}

// verify checks that all nodes run, and that every acknowledged message can be read.
func (c *smallCluster) verify() {
	for n := range c.nodes {
		if !nodecmd.Occupied(c.folder(n)) {
			c.t.Fatalf("node %d has exited", n)
		}
	}
	ctx, cancel := context.WithTimeout(c.t.Context(), 5*patience) // history yields on a busy machine
	defer cancel()
	for room, acked := range c.acked {
		for after, found := uint64(0), 0; found < len(acked); {
			page, err := c.alice.History(ctx, room, after, 200, client.Linearizable())
			if err != nil || len(page.Events) == 0 {
				c.t.Fatalf("%s has %d of %d acknowledged messages: %v", room, found, len(acked), err)
			}
			for _, e := range page.Events {
				if after = e.Seq; e.Content != "" && e.Content == acked[e.Seq] {
					found++
				}
			}
		}
	}
}

func (c *smallCluster) filler(n int) string { return filepath.Join(c.folder(n), "filler") }

// restartOnFullDisks kills the nodes, takes the last byte of their disks, and starts them.
func (c *smallCluster) restartOnFullDisks() {
	for n := range c.nodes {
		c.kill(n)
		f, err := os.OpenFile(c.filler(n), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
		cli.Must(err)
		if _, err := io.Copy(f, rand.Reader); !errors.Is(err, syscall.ENOSPC) {
			c.t.Fatal(err)
		}
		cli.Must(f.Close())
	}
	for n := range c.nodes {
		c.start(n, "--data", c.folder(n), "--limits", "bench")
	}
	c.waitAlive("fra-1", len(c.nodes))
}

// TestFullDisks fills disks of 100 MiB in three ways, and follows the runbook StarlingDiskFull.
func TestFullDisks(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]func(*smallCluster){"uploads": fillByUploads, "messages": fillByMessages, "program": fillByAnotherProgram} {
		for _, sizes := range [][]string{{"100m"}, {"100m", "100m", "100m"}} {
			t.Run(fmt.Sprint(name, "-", len(sizes)), func(t *testing.T) {
				t.Parallel()
				test(startSmallCluster(t, sizes...))
			})
		}
	}
}

func fillByUploads(c *smallCluster) {
	c.untilRefused(2, func() error { return c.upload("album") })
	if err := c.send("lobby", patience); err != nil {
		c.t.Errorf("files have left no space for messages: %v", err)
	}
	c.at(1, "rooms", "delete", "album", "--yes")
	c.resumes("uploads after a room's deletion", func() error { return c.upload("lobby") })
}

func fillByMessages(c *smallCluster) {
	c.untilRefused(2, func() error { return c.send("flood", 21*time.Second) }) // outlasts a reclaim
	c.t.Logf("all %d acknowledged messages are there", len(c.acked["flood"]))
	c.checkWaitingCommand()
	delete(c.acked, "flood")
	c.at(1, "apps", "set", cli.DevApp, "--keep-messages", "100")
	c.resumes("uploads and sends after a shorter retention", func() error { return c.upload("lobby") })
}

func fillByAnotherProgram(c *smallCluster) {
	for i := range 1200 {
		if err := c.send([]string{"lobby", "old"}[min(i%20, 1)], patience); err != nil {
			c.t.Fatal(err)
		}
	}
	c.restartOnFullDisks()
	c.verify()
	c.untilRefused(1, func() error { return c.send("lobby", 5*time.Second) })
	delete(c.acked, "old")
	c.at(1, "rooms", "delete", "old", "--yes")
	c.resumes("sends after a room's deletion", func() error { return c.send("lobby", 5*time.Second) })
	for n := range c.nodes {
		cli.Must(os.Remove(c.filler(n)))
	}
	c.resumes("uploads and a ballast without the other program's file", func() error {
		if _, err := os.Stat(filepath.Join(c.folder(1), "ballast")); err != nil {
			return err
		}
		return c.upload("lobby")
	})
}

// Replication fills the one small disk. Its node keeps running and serving the sender.
func TestFullDiskHarmsNoOtherNode(t *testing.T) {
	t.Parallel()
	c := startSmallCluster(t, "50m", "400m", "400m")
	for range 3500 {
		if err := c.send("flood", patience); err != nil {
			t.Fatal(err)
		}
	}
	c.verify()
	t.Logf("%v MiB are free", c.free())
	delete(c.acked, "flood")
	c.at(1, "rooms", "delete", "flood", "--yes")
	c.resumes("space on the small disk", func() error {
		if c.free()[0] < 20 {
			return syscall.ENOSPC
		}
		return c.send("lobby", patience)
	})
}

// Another program takes every free byte during sends. The node refuses them or exits, and loses nothing.
func TestDiskFillsDuringSends(t *testing.T) {
	t.Parallel()
	c := startSmallCluster(t, "50m")
	f, err := os.Create(c.filler(1))
	cli.Must(err)
	ctx, stop := context.WithCancel(t.Context())
	var filling sync.WaitGroup
	for sent := 0; err == nil; sent++ {
		if err = c.send("lobby", 5*time.Second); sent == 20 {
			filling.Go(func() {
				for block := make([]byte, 64<<20); ctx.Err() == nil; passes(ctx, 10*time.Millisecond) {
					_, _ = f.Write(block) // it ends with ENOSPC
				}
			})
		}
	}
	stop()
	filling.Wait()
	if t.Logf("the sends end with %v", err); c.free()[0] > 8 {
		t.Fatalf("%v MiB are free", c.free())
	}
	c.kill(1)
	cli.Must(errors.Join(f.Close(), os.Remove(f.Name())))
	c.start(1, "--data", c.folder(1), "--limits", "bench")
	c.resumes("sends after a restart", func() error { return c.send("lobby", 5*time.Second) })
}

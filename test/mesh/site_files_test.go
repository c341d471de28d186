package mesh_test

import (
	"bytes"
	"context"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/internal/testkit/simnet"
	"github.com/starling-im/starling/wire"
)

// A fileUplink is a site with one node, whose traffic is counted with its IP headers.
type fileUplink struct {
	*world
	box             string
	bytes           atomic.Int64
	atSite, inCloud *client.Client
}

func withFileUplink(t *testing.T, line simnet.Line, rtt time.Duration, test func(*testing.T, *fileUplink)) {
	withCopies(t, "fra fra fra", func(t *testing.T, w *world) {
		u := &fileUplink{world: w}
		w.uplinkRTT = rtt
		w.net = simnet.New(t, simnet.Options{Latency: w.latency, Line: func(from, to netip.Addr) simnet.Line {
			if w.region(from) == w.region(to) {
				return simnet.Line{}
			}
			return line
		}})
		w.before = func(s *nodeSetup) {
			if s.Config.Region == "plant" {
				s.Env.Conn = fileUplinkConn{s.Env.Conn, &u.bytes}
			}
		}
		u.box = w.startPlant(1)[0]
		time.Sleep(30 * time.Second)
		w.transport = client.WebSocket // which is not counted
		u.atSite, u.inCloud = w.dial("pia", w.peerIndex(u.box)), w.dial("kai", 0)
		defer closeAll(u.atSite, u.inCloud)
		say(t, u.inCloud, client.Message{Room: "office", Content: "hello"})
		test(t, u)
	})
}

// persist repeats a call that fails during a cut.
func (u *fileUplink) persist(call func(context.Context) error) {
	ctx, cancel := context.WithTimeout(u.t.Context(), 25*time.Minute)
	defer cancel()
	for err := call(ctx); err != nil; err = call(ctx) {
		if time.Sleep(5 * time.Second); ctx.Err() != nil {
			u.t.Error(err)
			return
		}
	}
}

// read downloads a file three times at once. No reader may wait long for its next bytes.
func (u *fileUplink) read(c *client.Client, room string, f client.File) {
	var readers sync.WaitGroup
	for range 3 {
		readers.Go(func() {
			last := time.Now()
			u.persist(func(ctx context.Context) error {
				_, err := c.Download(ctx, room, f.ID, new(bytes.Buffer), func(int64, int64) {
					if time.Since(last) > 2*time.Minute {
						u.t.Errorf("no progress for %v", time.Since(last))
					}
					last = time.Now()
				})
				return err
			})
		})
	}
	readers.Wait()
}

func TestFileCrossesUplinkOnce(t *testing.T) {
	t.Parallel()
	const size = 3_000_000
	line, rtt, cutAfter := simnet.Line{Rate: 1_000_000 / 8, Queue: 32 << 10}, 100*time.Millisecond, 12*time.Second
	maxRatio := 1.2
	if os.Getenv("STARLING_LONG") != "" {
		maxRatio = 1.3 // lost packets are sent again
		line, rtt, cutAfter = simnet.Line{Rate: 32_000 / 8, Queue: 32 << 10, Loss: 0.02}, 800*time.Millisecond, 6*time.Minute
	}
	for name, room := range map[string]string{"download": "office", "upload": "office", "copy": "plant/line"} {
		t.Run(name, func(t *testing.T) {
			withFileUplink(t, line, rtt, func(t *testing.T, u *fileUplink) {
				sender := u.atSite
				if name == "download" {
					sender = u.inCloud
				}
				u.bytes.Store(0)
				start := time.Now()
				time.AfterFunc(cutAfter, func() { u.cutSite("plant") })
				time.AfterFunc(cutAfter+40*time.Second, u.net.Heal)
				var f client.File
				u.persist(func(ctx context.Context) (err error) {
					f, err = sender.Upload(ctx, room, name, "", bytes.NewReader(grain(3, size)), nil)
					return err
				})
				say(t, sender, f.Message(room))
				for range 2 { // the second time, the site has released its copy of a cloud room's file
					u.read(u.atSite, room, f)
					u.read(u.inCloud, room, f)
					time.Sleep(30 * time.Second)
				}
				_, usage := u.nodes[u.box].node.parts.Mesh.Uplink()
				ratio := float64(u.bytes.Load()) / size
				if t.Logf("%.3f times its size in %v; since the node's start: %v", ratio, time.Since(start), usage); ratio < 1 || ratio > maxRatio {
					t.Errorf("want 1 to %v", maxRatio)
				}
				for _, p := range u.peers {
					if has := len(u.fileRecords(p.ID)) > 0; has != slices.Contains(u.replicasOfRoom(room), p.ID) {
						t.Errorf("%s has a copy = %t", p.ID, has)
					}
				}
			})
		})
	}
}

// One node of a site caches a file for all, until it is deleted or erased.
func TestSiteCacheFollowsDeletions(t *testing.T) {
	withCopies(t, "fra", func(t *testing.T, w *world) {
		w.startPlant(3)
		time.Sleep(15 * time.Second)
		kai, pia, ola := w.dial("kai", 0), w.dial("pia", 2), w.dial("ola", 3)
		defer closeAll(pia, ola)
		expectCached := func(want int) {
			t.Helper()
			if parts, _ := filepath.Glob(w.path("*/files.cache/uplink/*/*")); len(parts) != want {
				t.Errorf("the caches have %v, want %d parts", parts, want)
			}
		}
		deleted, seq := w.sendLabeled(kai, "office", "deleted")
		erased, _ := w.sendLabeled(kai, "office", "erased")
		for _, c := range []*client.Client{pia, ola} {
			w.expectFile(c, "office", deleted)
			w.expectFile(c, "office", erased)
		}
		time.Sleep(5 * time.Second)
		expectCached(2)
		say(t, kai, recalling("office", seq))
		closeAll(kai)
		time.Sleep(5 * time.Second)
		expectCached(1)
		w.expectNoFile(pia, "office", deleted.ID, wire.CodeNotFound, "has no file")
		_, err := erase.Said(t.Context(), operating{w}, "demo", "kai")
		ok(t, err)
		expectCached(0)
	})
}

// A site with copied and cached files exchanges nothing about them while idle, nor about the deleted
// files of other rooms. It still regains files that it loses.
func TestIdleSiteIsSilentAboutFiles(t *testing.T) {
	withCopies(t, "fra", func(t *testing.T, w *world) {
		box := w.startPlant(1)[0]
		time.Sleep(15 * time.Second)
		kai, pia := w.dial("kai", 0), w.dial("pia", 1)
		traffic := func() (bytes uint64) {
			_, usage := w.nodes[box].node.parts.Mesh.Uplink()
			for _, u := range usage {
				if u.Kind == "files" {
					bytes += u.Sent + u.Received
				}
			}
			return bytes
		}
		w.sendLabeled(pia, "plant/line", "local")
		w.sendLabeled(pia, "office", "remote")
		closeAll(pia)
		time.Sleep(time.Minute)
		before := traffic()
		_, seq := w.sendLabeled(kai, "office", "deleted")
		say(t, kai, recalling("office", seq))
		closeAll(kai)
		w.awaitFileCleanup()
		w.awaitHolders("deleted")
		if before == 0 || traffic() != before {
			t.Errorf("a deleted file took the site's traffic from %d to %d bytes", before, traffic())
		}
		if os.Getenv("STARLING_LONG") != "" {
			time.Sleep(time.Hour)
			t.Logf("%d bytes in the first hour", traffic()-before)
			before = traffic()
			if time.Sleep(time.Hour); traffic() > before+1000 {
				t.Error("want at most 1000 bytes")
			}
			t.Logf("%d bytes in the second", traffic()-before)
		}
		w.stop(box)
		ok(t, os.RemoveAll(w.filesFolder(box)))
		w.start(box)
		w.awaitHolders("local", "fra-1", box)
	})
}

type fileUplinkConn struct {
	net.PacketConn
	bytes *atomic.Int64
}

func (c fileUplinkConn) count(n int, err error) {
	const headers = 28 // IPv4 and UDP
	if err == nil {
		c.bytes.Add(int64(n + headers))
	}
}

func (c fileUplinkConn) WriteTo(p []byte, to net.Addr) (n int, err error) {
	defer func() { c.count(n, err) }()
	return c.PacketConn.WriteTo(p, to)
}

func (c fileUplinkConn) ReadFrom(p []byte) (n int, from net.Addr, err error) {
	defer func() { c.count(n, err) }()
	return c.PacketConn.ReadFrom(p)
}

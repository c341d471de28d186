package sites_test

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
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/internal/testkit/simnet"
	"github.com/starling-im/starling/wire"
)

// A fileUplink is a site with one node, whose traffic is counted with its IP headers.
type fileUplink struct {
	*simcluster.World
	box             string
	bytes           atomic.Int64
	atSite, inCloud *client.Client
}

func withFileUplink(t *testing.T, line simnet.Line, rtt time.Duration, test func(*testing.T, *fileUplink)) {
	simcluster.WithCopies(t, "fra fra fra", func(t *testing.T, w *simcluster.World) {
		u := &fileUplink{World: w}
		w.UplinkRTT = rtt
		w.Net = simnet.New(t, simnet.Options{Latency: w.Latency, Line: func(from, to netip.Addr) simnet.Line {
			if w.Region(from) == w.Region(to) {
				return simnet.Line{}
			}
			return line
		}})
		w.Before = func(s *simcluster.NodeSetup) {
			if s.Config.Region == "plant" {
				s.Env.Conn = fileUplinkConn{s.Env.Conn, &u.bytes}
			}
		}
		u.box = w.StartPlant(1)[0]
		time.Sleep(30 * time.Second)
		w.Transport = client.WebSocket // which is not counted
		u.atSite, u.inCloud = w.Dial("pia", w.PeerIndex(u.box)), w.Dial("kai", 0)
		defer simcluster.CloseAll(u.atSite, u.inCloud)
		simcluster.Say(t, u.inCloud, client.Message{Room: "office", Content: "hello"})
		test(t, u)
	})
}

// persist repeats a call that fails during a cut.
func (u *fileUplink) persist(call func(context.Context) error) {
	ctx, cancel := context.WithTimeout(u.T.Context(), 25*time.Minute)
	defer cancel()
	for err := call(ctx); err != nil; err = call(ctx) {
		if time.Sleep(5 * time.Second); ctx.Err() != nil {
			u.T.Error(err)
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
						u.T.Errorf("no progress for %v", time.Since(last))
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
				time.AfterFunc(cutAfter, func() { u.CutSite("plant") })
				time.AfterFunc(cutAfter+40*time.Second, u.Net.Heal)
				var f client.File
				u.persist(func(ctx context.Context) (err error) {
					f, err = sender.Upload(ctx, room, name, "", bytes.NewReader(simcluster.Grain(3, size)), nil)
					return err
				})
				simcluster.Say(t, sender, f.Message(room))
				for range 2 { // the second time, the site has released its copy of a cloud room's file
					u.read(u.atSite, room, f)
					u.read(u.inCloud, room, f)
					time.Sleep(30 * time.Second)
				}
				_, usage := u.Nodes[u.box].Node.Parts.Mesh.Uplink()
				ratio := float64(u.bytes.Load()) / size
				if t.Logf("%.3f times its size in %v; since the node's start: %v", ratio, time.Since(start), usage); ratio < 1 || ratio > maxRatio {
					t.Errorf("want 1 to %v", maxRatio)
				}
				for _, p := range u.Peers {
					if has := len(u.FileRecords(p.ID)) > 0; has != slices.Contains(u.ReplicasOfRoom(room), p.ID) {
						t.Errorf("%s has a copy = %t", p.ID, has)
					}
				}
			})
		})
	}
}

// One node of a site caches a file for all, until it is deleted or erased.
func TestSiteCacheFollowsDeletions(t *testing.T) {
	simcluster.WithCopies(t, "fra", func(t *testing.T, w *simcluster.World) {
		w.StartPlant(3)
		time.Sleep(15 * time.Second)
		kai, pia, ola := w.Dial("kai", 0), w.Dial("pia", 2), w.Dial("ola", 3)
		defer simcluster.CloseAll(pia, ola)
		expectCached := func(want int) {
			t.Helper()
			if parts, _ := filepath.Glob(w.Path("*/files.cache/uplink/*/*")); len(parts) != want {
				t.Errorf("the caches have %v, want %d parts", parts, want)
			}
		}
		deleted, seq := w.SendLabeled(kai, "office", "deleted")
		erased, _ := w.SendLabeled(kai, "office", "erased")
		for _, c := range []*client.Client{pia, ola} {
			w.ExpectFile(c, "office", deleted)
			w.ExpectFile(c, "office", erased)
		}
		time.Sleep(5 * time.Second)
		expectCached(2)
		simcluster.Say(t, kai, simcluster.Recalling("office", seq))
		simcluster.CloseAll(kai)
		time.Sleep(5 * time.Second)
		expectCached(1)
		w.ExpectNoFile(pia, "office", deleted.ID, wire.CodeNotFound, "has no file")
		_, err := erase.Said(t.Context(), simcluster.Operating{World: w}, "demo", "kai")
		ok(t, err)
		expectCached(0)
	})
}

// A site with copied and cached files exchanges nothing about them while idle, nor about the deleted
// files of other rooms. It still regains files that it loses.
func TestIdleSiteIsSilentAboutFiles(t *testing.T) {
	simcluster.WithCopies(t, "fra", func(t *testing.T, w *simcluster.World) {
		box := w.StartPlant(1)[0]
		time.Sleep(15 * time.Second)
		kai, pia := w.Dial("kai", 0), w.Dial("pia", 1)
		traffic := func() (bytes uint64) {
			_, usage := w.Nodes[box].Node.Parts.Mesh.Uplink()
			for _, u := range usage {
				if u.Kind == "files" {
					bytes += u.Sent + u.Received
				}
			}
			return bytes
		}
		w.SendLabeled(pia, "plant/line", "local")
		w.SendLabeled(pia, "office", "remote")
		simcluster.CloseAll(pia)
		time.Sleep(time.Minute)
		before := traffic()
		_, seq := w.SendLabeled(kai, "office", "deleted")
		simcluster.Say(t, kai, simcluster.Recalling("office", seq))
		simcluster.CloseAll(kai)
		w.AwaitFileCleanup()
		w.AwaitHolders("deleted")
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
		w.Stop(box)
		ok(t, os.RemoveAll(w.FilesFolder(box)))
		w.Start(box)
		w.AwaitHolders("local", "fra-1", box)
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

package attachment

import (
	"context"
	"fmt"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/files"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/keyring"
	"github.com/starling-im/starling/mesh"
	"github.com/starling-im/starling/room"
)

func TestAccountant(t *testing.T) {
	copied, original := holding{Content: true}, holding{Content: true, Original: true}
	for want, nodes := range map[string]map[string]holding{
		"":  {"a": {Damaged: true}},
		"b": {"a": {}, "b": copied, "c": copied},
		"c": {"a": copied, "c": original, "d": original},
	} {
		if got := accountant(nodes); got != want {
			t.Errorf("%v: got %q, want %q", nodes, got, want)
		}
	}
}

// startReplicas connects the voters of a group by pipes, and returns them by name. Their folders are
// empty, and their inventories complete.
func startReplicas(b testing.TB, g directory.Group) map[string]*Service {
	view, folder, services := new(mesh.View), b.TempDir(), map[string]*Service{}
	initial := directory.Init{Apps: []directory.App{{Name: "demo", Homes: []string{g.Region}}}, Groups: []directory.Group{g}}
	for _, node := range g.Voters {
		view.Members = append(view.Members, mesh.Member{ID: node, State: mesh.Alive, Linked: true})
		initial.Nodes = append(initial.Nodes, directory.Node{ID: node, Region: g.Region, Addr: node + ":1"})
	}
	var running sync.WaitGroup
	b.Cleanup(running.Wait)
	plain := func(_, _ string, data []byte) ([]byte, error) { return data, nil }
	for _, node := range g.Voters {
		s := &Service{cfg: Config{DataDir: folder, Cluster: cluster.New(cluster.Config{Node: node, Now: time.Now, View: func() *mesh.View { return view }})}}
		state, err := s.cfg.Cluster.State().Apply(directory.Change{Init: initial})
		if err == nil {
			err = s.openStores(files.Config{Seal: plain, Open: plain, Now: time.Now, Admit: func(string, int64) error { return nil }})
		}
		if err != nil {
			b.Fatal(err)
		}
		s.cfg.Cluster.SetCopy(cluster.Copy{State: state})
		s.transport = newPeerTransport(func(_ context.Context, node string) (net.Conn, error) {
			client, server := net.Pipe()
			running.Go(func() { services[node].transport.accept(b.Context(), server) })
			return client, nil
		})
		s.cfg.Keyring, s.seen.groups = keyring.New(nil, folder, s.cfg.Cluster.State), map[uint32][]uint64{g.ID: nil}
		s.inventory.rebuild(func() {})
		services[node] = s
		running.Go(func() { s.transport.serve(b.Context(), s.peerMux()) })
	}
	return services
}

var threeVoters = directory.Group{ID: 1, Region: "fra", Voters: []string{"a", "b", "c"}}

// holdFile enters the nth file of a room into the inventories of nodes. Node a has the original.
func holdFile(services map[string]*Service, n int, nodes ...string) fileRef {
	r := files.Record{App: "demo", Room: "lobby", File: numberedID(n)}
	for _, node := range nodes {
		if r.Folder = "copy-1/parts"; node == "a" {
			r.Folder = "upload/parts"
		}
		services[node].inventory.put(r, threeVoters.ID, true)
	}
	return refOf(r)
}

func TestComparisonQueuesOnlyWhatDiffers(t *testing.T) {
	services := startReplicas(t, threeVoters)
	c := comparison{Service: services["a"]}
	queued := func() map[fileRef]job {
		c.run(t.Context())
		c.run(t.Context())
		due, _ := c.local.repairs.take()
		return due
	}
	for n := range 1000 {
		holdFile(services, n, "a", "b", "c")
	}
	if n := len(queued()); n != 0 {
		t.Errorf("equal replicas: %d files are queued", n)
	}
	lacking := holdFile(services, 1000, "a", "b")
	if due := queued(); due[lacking] == (job{}) || len(due) > 20 {
		t.Errorf("one copy is lacking: got %v", due)
	}
	for n := range 1000 {
		holdFile(services, 2000+n, "a", "b", "c")
	}
	if n := len(queued()); n != 0 {
		t.Errorf("the same difference: %d files are queued again", n)
	}
	services["c"].inventory.rebuild(func() {})
	if n := len(queued()); n != 2001 {
		t.Errorf("an emptied folder: %d files are queued", n)
	}
}

// The service has neither a router nor replicas, so it cannot ask anyone.
func TestSweepSkipsScheduledFile(t *testing.T) {
	s, r := new(Service), files.Record{App: "demo", Room: "lobby", File: numberedID(1), Expired: 1}
	if s.waiting.Store(refOf(r), true); !s.upToDate(r, 1) {
		t.Error("the file is reviewed again")
	}
}

// BenchmarkReferences times the work that could grow with the number of files: an audit, and the
// index and the three inventories for one upload and its deletion. All files are distinct, are in one
// room, and exist only in memory.
func BenchmarkReferences(b *testing.B) {
	services, x, id := startReplicas(b, threeVoters), newReferenceIndex(threeVoters.ID, 1), room.ID{App: "demo", Room: "lobby"}
	s, r := services["a"], x.open(id, 1)
	upload := func() fileRef {
		ref := holdFile(services, int(r.head), threeVoters.Voters...)
		x.apply(id, r, attaching(r.head+1, ref.File), nil)
		return ref
	}
	for _, n := range []int{100_000, 1_000_000} {
		for r.size < n {
			upload()
		}
		b.Run(fmt.Sprint(n, "/audit"), func(b *testing.B) {
			for b.Loop() {
				a := &groupAudit{Service: s, group: threeVoters, index: x, survey: s.newSurveyor(), digests: map[string]*digestAnswer{}}
				a.listBucket = func() (func(room.ID, string) bool, error) { return nil, errBucketDown }
				if !a.run(b.Context(), !x.full()) || a.status.Files != n || a.status.UnderReplicated > 0 || len(a.survey.settings) > 0 {
					b.Fatalf("got %+v, with questions to %v", a.status, a.survey.settings)
				}
			}
		})
		b.Run(fmt.Sprint(n, "/upload-and-deletion"), func(b *testing.B) {
			for b.Loop() {
				ref := upload()
				x.apply(id, r, &room.Event{Seq: r.head + 1, Kind: room.Recall, Detail: &room.Detail{Target: r.head}}, func(uint64) bool { return true })
				r.mentions(parseContentID(ref.File))
				for _, s := range services {
					s.inventory.remove(ref)
				}
			}
		})
	}
}

package locality_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// Sydney has one machine. Its own rooms borrow voters from other PoPs, and it has no replica of Frankfurt's.
func TestFileRoundTripsFromSydney(t *testing.T) {
	pops := simcluster.TenPoPs
	if simcluster.UnderRace { // it allows too few goroutines
		pops = []simcluster.PoP{pop("fra", 1), pop("iad", 1), pop("sin", 1), pop("syd", 1)}
	}
	inDeployment(t, pops, func(t *testing.T, d deployment) {
		w := &world{World: d.World}
		defer w.hangUp()
		time.Sleep(30 * time.Second) // until the regions have borrowed their voters
		syd := d.NodesIn("syd")[0]
		w.expectUploadTrips(syd)
		w.expectCachedFileTrips(syd)
	})
}

// nearestOtherReplica returns the round trip from a node to the nearest other replica of a room.
func (w *world) nearestOtherReplica(node, room string) time.Duration {
	nearest := time.Hour
	for _, other := range w.ReplicasOfRoom(room) {
		if other != node {
			nearest = min(nearest, rtt(w.Peers[w.PeerIndex(node)].Region, w.Peers[w.PeerIndex(other)].Region))
		}
	}
	return nearest
}

// createFileRoom creates a private group, which the first user owns.
func (w *world) createFileRoom(room string, users ...string) {
	server := w.backend()
	create := client.Message{Room: room, Kind: client.KindCreate, Access: client.AccessGroup, ActAs: users[0]}
	simcluster.Say(w.T, server, create)
	for _, user := range users[1:] {
		simcluster.Say(w.T, server, client.Message{Room: room, Kind: client.KindJoin, ActAs: user})
	}
	time.Sleep(2 * time.Second)
}

func (w *world) expectUploadTrips(syd string) {
	const room = "~syd/office"
	w.createFileRoom(room, "ann")
	ann, trip := w.connect("ann", syd), w.nearestOtherReplica(syd, room)
	w.T.Logf("the replicas are %v, and a near round trip takes %v", w.ReplicasOfRoom(room), trip)
	// The copy and the commit take one round trip each. The rest is QUIC's slow start, which a link remembers.
	for i, trips := range []time.Duration{7 * trip / 2, 3 * trip, 5 * trip / 2} {
		w.expectTrips(fmt.Sprintf("upload %d of 100 KB with its message", i+1), trips, func(ctx context.Context) error {
			f, err := ann.Upload(ctx, room, "photo", "", bytes.NewReader(simcluster.Grain(uint64(i), 100_000)), nil)
			if err == nil {
				_, err = ann.Publish(ctx, f.Message(room))
			}
			return err
		})
		time.Sleep(10 * time.Second)
	}
	w.expectTrips("an upload of 10 KB", trip, func(ctx context.Context) error {
		_, err := ann.Upload(ctx, room, "small", "", bytes.NewReader(simcluster.Labeled("small")), nil)
		return err
	})
	if holders := w.HoldersOf("small"); len(holders) < 2 {
		w.T.Errorf("an acknowledged file is only on %v", holders)
	}
	time.Sleep(10 * time.Second)
	w.expectTrips("an upload of 3 MB", 16*trip, func(ctx context.Context) error {
		_, err := ann.Upload(ctx, room, "video", "", bytes.NewReader(simcluster.Grain(7, 3_000_000)), nil)
		return err
	})
}

func (w *world) expectCachedFileTrips(syd string) {
	const room = "~fra/office"
	w.createFileRoom(room, "fay", "bo", "cy")
	fay, bo, cy := w.connect("fay", w.Peers[0].ID), w.connect("bo", syd), w.connect("cy", syd)
	f, seq := w.Send(fay, room, "plan", simcluster.Grain(5, 50_000))
	open := func(c *client.Client) func(context.Context) error {
		return func(ctx context.Context) error { _, err := c.Download(ctx, room, f.ID, io.Discard, nil); return err }
	}
	w.T.Logf("the first download took %v", took(w.T, "the first download", open(bo)))
	trip := w.nearestOtherReplica(syd, room)
	w.T.Logf("the replicas are %v, and a far round trip takes %v", w.ReplicasOfRoom(room), trip)
	w.expectTrips("opening a cached file", 2*trip, open(cy))
	time.Sleep(65 * time.Second) // until the idle bulk session has closed
	w.expectTrips("opening it later", 2*trip, open(cy))

	// Sydney keeps no answer, so a request is refused as soon as the replica that it asks has the change.
	expectRefusal := func(when string, c *client.Client, change client.Message, status int) {
		url := simcluster.Query[admin.FileInfo](w.T, c, "files.show", room, f.ID).URL
		w.ExpectURLStatus("before "+when, w.PeerIndex(syd), http.StatusOK, url)
		simcluster.Say(w.T, fay, change)
		time.Sleep(rtt("fra", "syd")) // the followers learn of the commit after the sender
		w.ExpectURLStatus("after "+when, w.PeerIndex(syd), status, url)
		if _, err := c.Query(w.T.Context(), "files.show", room, f.ID); wire.Code(err) != wire.CodeNotFound {
			w.T.Errorf("files.show after %s returned %v", when, err)
		}
	}
	kick := client.Message{Room: room, Kind: client.KindKick, Detail: &client.Detail{Subject: "cy"}}
	expectRefusal("a kick", cy, kick, http.StatusForbidden)
	expectRefusal("the message's deletion", bo, simcluster.Recalling(room, seq), http.StatusNotFound)
}

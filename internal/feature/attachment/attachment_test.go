package attachment

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"net"
	"net/http"
	"sync"
	"testing"

	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/wire"
)

func TestRemoteStoreOverStreams(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	var transport *peerTransport
	transport = newPeerTransport(func(_ context.Context, node string) (net.Conn, error) {
		if node != "fra/1" {
			return nil, errors.New("offline")
		}
		client, server := net.Pipe()
		wg.Go(func() { transport.accept(ctx, server) })
		return client, nil
	})
	handler := peerHandler(http.NotFoundHandler(), blob.Folder(t.TempDir()))
	wg.Go(func() { transport.serve(ctx, handler) })

	store := remoteStore{transport, "fra/1"}
	if err := store.Put(ctx, "shop/object", []byte("data")); err != nil {
		t.Fatal(err)
	}
	if data, err := store.Get(ctx, "shop/object"); err != nil || string(data) != "data" {
		t.Errorf("got %q, %v; want the stored object", data, err)
	}
	if _, err := store.Get(ctx, "shop/other"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing object: got %v", err)
	}
	if err := store.Put(ctx, "%2e%2e/outside", []byte("data")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a name outside the store: got %v", err)
	}
	if _, err := (remoteStore{transport, "iad-1"}).Get(ctx, "shop/object"); wire.Code(err) != wire.CodeUnavailable {
		t.Errorf("an offline node: got %v, want unavailable", err)
	}
}

func TestLocationWithTheRoomsRecordWins(t *testing.T) {
	record := json.RawMessage("{}")
	for want, found := range map[string][]peerop.FileLocation{
		"":  nil,
		"a": {{Node: "a"}, {Node: "b"}},
		"b": {{Node: "a"}, {Node: "b", Record: record}, {Node: "c", Record: record}},
	} {
		if got := bestLocation(found).Node; got != want {
			t.Errorf("%v: got node %q, want %q", found, got, want)
		}
	}
}

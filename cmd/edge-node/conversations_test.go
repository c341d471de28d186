//go:build e2e

package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/edge"
)

// counted is a connection whose bytes are counted.
type counted struct {
	net.Conn
	read *atomic.Int64
}

func (c counted) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.read.Add(int64(n))
	return n, err
}

// TestManyConversations measures the first look of a device at an inbox with many
// conversations, and what comes of one more message: 5,000 of them with STARLING_LONG.
func TestManyConversations(t *testing.T) {
	conversations, rounds := 300, 3
	if os.Getenv("STARLING_LONG") != "" {
		conversations, rounds = 5000, 31
	} else {
		t.Parallel()
	}
	j := judgedMesh(t, "--regions", "fra", "--nodes", "3")
	token, err := cli.TokenSource(j.context, cli.DevApp, edge.Claims{User: cli.ServerUser, ActAs: "*"})
	if err != nil {
		t.Fatal(err)
	}
	server, err := j.app.Dial(t.Context(), j.context, cli.DialOptions{Addrs: []string{j.Nodes[0].QUIC}, Token: token})
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	say := func(friend int, text string) {
		t.Helper()
		user := fmt.Sprint("friend-", friend)
		if _, err := server.Publish(t.Context(), client.Message{Room: client.DirectRoom("mia", user), Content: text, ActAs: user}); err != nil {
			t.Fatal(err)
		}
	}
	for i := range conversations {
		say(i, "hello mia, this is what people write to each other")
	}
	began := time.Now()
	waitFor(t, "conversation of each friend", func() bool { return len(allConversations(t, server)) == conversations })
	t.Logf("%v after the last of %d messages the inbox has them all", time.Since(began).Round(time.Millisecond), conversations)

	var first, delta []time.Duration
	var firstBytes, deltaBytes []int64
	for n := range rounds {
		mia, read := j.countedClient("mia")
		before, began := read.Load(), time.Now()
		page, err := mia.Messages(t.Context(), client.InboxRoom("mia"), client.Range{Newest: true, Limit: 100})
		if err != nil || len(page.Events) != 100 {
			t.Fatalf("the first page has %d conversations, %v", len(page.Events), err)
		}
		first, firstBytes = append(first, time.Since(began)), append(firstBytes, read.Load()-before)
		news, err := mia.Follow(t.Context(), client.InboxRoom("mia"), page.Head)
		if err != nil {
			t.Fatal(err)
		}
		before, began = read.Load(), time.Now()
		say(n, "one more")
		e, err := news.Next(t.Context())
		if err != nil || e.Detail.Conversation.Last.Text != "one more" {
			t.Fatalf("the inbox hears %+v, %v", e, err)
		}
		delta, deltaBytes = append(delta, time.Since(began)), append(deltaBytes, read.Load()-before)
		_ = mia.Close()
	}
	for _, x := range []struct {
		what  string
		took  []time.Duration
		bytes []int64
	}{{"the newest 100", first, firstBytes}, {"one more message", delta, deltaBytes}} {
		slices.Sort(x.took)
		slices.Sort(x.bytes)
		t.Logf("of %d conversations %s: %v in the median, %v at most; %d bytes over a WebSocket", conversations, x.what, x.took[len(x.took)/2].Round(100*time.Microsecond), x.took[len(x.took)-1].Round(100*time.Microsecond), x.bytes[len(x.bytes)/2])
	}
}

// countedClient connects a user over a WebSocket, and counts what comes.
func (j *judged) countedClient(user string) (*client.Client, *atomic.Int64) {
	j.t.Helper()
	token, err := cli.TokenSource(j.context, cli.DevApp, edge.Claims{User: user})
	if err != nil {
		j.t.Fatal(err)
	}
	roots, err := j.context.Roots()
	if err != nil {
		j.t.Fatal(err)
	}
	read := new(atomic.Int64)
	c, err := client.Dial(j.t.Context(), client.Config{
		Addrs: []string{j.Nodes[1].QUIC}, Token: token, RootCAs: roots, ServerName: j.context.ServerName, Transport: client.WebSocket,
		DialTCP: func(ctx context.Context, addr string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
			return counted{conn, read}, err
		},
	})
	if err != nil {
		j.t.Fatal(err)
	}
	return c, read
}

// allConversations reads the whole inbox of a user.
func allConversations(t *testing.T, server *client.Client) (all []client.Event) {
	t.Helper()
	for before := uint64(0); ; {
		page, err := server.Messages(t.Context(), client.InboxRoom("mia"), client.Range{Newest: true, Before: before}, client.Linearizable())
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, page.Events...)
		if before = page.First; before <= 1 || len(page.Events) == 0 {
			return all
		}
	}
}

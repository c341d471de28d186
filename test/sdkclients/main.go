// Command sdkclients runs many clients of the Go SDK for the benchmarks "sessions" and "restart" in
// bench/, whose module cannot import the SDK. It reads one JSON object from standard input, and exits
// when that input ends. For each event of a client, it prints the event's name and the client's number.
//
// It uses only the API of the last release, so that a copy in that tree measures that release's SDK.
package main

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"strconv"
	"sync"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
)

// spec is the counterpart of sdkSpec in bench/.
type spec struct {
	Addr, CA, ServerName, Transport string
	Key                             edge.Key
	Clients, RoomSize, Addresses    int
	Heartbeat                       time.Duration
	// Populate creates the rooms and exits, instead of connecting the clients.
	Populate bool
}

const (
	// maxConcurrentJoins stays below a node's limit of handshakes per address.
	maxConcurrentJoins = 24
	tokenLife          = 12 * time.Hour
	// sharedGCPercent lets 60,000 clients and their node fit into 12 GiB. Each collection delays all
	// clients, so it should not be lower.
	sharedGCPercent = 70
)

func main() {
	var s spec
	exitOn(json.NewDecoder(os.Stdin).Decode(&s))
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		os.Exit(0)
	}()
	if s.Populate {
		exitOn(s.populate(context.Background()))
		return
	}
	s.connect(context.Background())
	select {}
}

func exitOn(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "sdkclients:", err)
		os.Exit(1)
	}
}

func user(i int) string { return "user" + strconv.Itoa(i) }

func (s spec) room(i int) string { return "room" + strconv.Itoa(i/s.RoomSize) }

func (s spec) roots() *x509.CertPool {
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM([]byte(s.CA)) {
		exitOn(errors.New("invalid CA: must be a certificate in PEM"))
	}
	return roots
}

func (s spec) config(roots *x509.CertPool, claims edge.Claims) client.Config {
	claims.Expires = time.Now().Add(tokenLife)
	token, err := edge.Mint(s.Key, claims)
	exitOn(err)
	return client.Config{
		Addrs: []string{s.Addr}, RootCAs: roots, ServerName: s.ServerName,
		Transport: s.Transport, Heartbeat: s.Heartbeat,
		Token: func(context.Context) (string, error) { return token, nil },
	}
}

// populate creates a group for every RoomSize users.
func (s spec) populate(ctx context.Context) error {
	backend, err := client.Dial(ctx, s.config(s.roots(), edge.Claims{User: "bench", ActAs: "*"}))
	if err != nil {
		return err
	}
	var unacked sync.WaitGroup
	for i := range s.Clients {
		m := client.Message{Room: s.room(i), Kind: client.KindJoin, ActAs: user(i)}
		if i%s.RoomSize == 0 {
			m.Kind, m.Access = client.KindCreate, client.AccessGroup
		}
		unacked.Add(1)
		backend.Send(ctx, m, func(_ client.Ack, err error) {
			exitOn(err)
			unacked.Done()
		})
	}
	unacked.Wait()
	return backend.Close()
}

// connect starts the clients, each once an earlier one has subscribed.
func (s spec) connect(ctx context.Context) {
	roots, sockets := s.roots(), newSockets(s)
	if sockets.shared != nil {
		debug.SetGCPercent(sharedGCPercent)
	}
	joining := make(chan struct{}, maxConcurrentJoins)
	for i := range s.Clients {
		joining <- struct{}{}
		go func() {
			cfg := s.config(roots, edge.Claims{User: user(i)})
			sockets.configure(&cfg, i, func() { fmt.Println("dialed", i) })
			c, err := client.Dial(ctx, cfg)
			exitOn(err)
			sub, err := c.FollowFromHead(ctx, s.room(i))
			exitOn(err)
			fmt.Println("subscribed", i)
			<-joining
			go receive(ctx, sub, i) // with a new, small stack
		}()
	}
}

func receive(ctx context.Context, sub *client.Follow, i int) {
	for e, err := range sub.Events(ctx) {
		exitOn(err)
		if e.Kind == client.KindMessage {
			fmt.Println("received", i)
		}
	}
}

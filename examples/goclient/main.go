// Command goclient sends one message to a room, then prints the room's messages from
// the first one up to its own.
package main

import (
	"context"
	"crypto/x509"
	"flag"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/starling-im/starling/client"
)

func main() {
	addr := flag.String("addr", "localhost:7400", "host:port of a node")
	caFile := flag.String("ca", "", "PEM file of a private CA that signed the node's web certificate")
	token := flag.String("token", "", "the user's token")
	flag.Parse()
	if flag.NArg() != 2 {
		log.Fatal("usage: goclient [flags] ROOM TEXT")
	}
	cfg := client.Config{
		Addrs:   []string{*addr},
		Nearest: true,
		// A long-running program fetches a new token from its backend here.
		Token: func(context.Context) (string, error) { return *token, nil },
	}
	if *caFile != "" {
		pem, err := os.ReadFile(*caFile)
		if err != nil {
			log.Fatal(err)
		}
		cfg.RootCAs = x509.NewCertPool()
		if !cfg.RootCAs.AppendCertsFromPEM(pem) {
			log.Fatalf("%s contains no certificate", *caFile)
		}
	}
	if err := run(cfg, flag.Arg(0), flag.Arg(1)); err != nil {
		log.Fatal(err)
	}
}

func run(cfg client.Config, room, text string) error {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	c, err := client.Dial(ctx, cfg)
	if err != nil {
		return err
	}
	defer c.Close()

	// Publish returns once the message is durable. It retries across reconnects.
	ack, err := c.Publish(ctx, client.Message{Room: room, Content: text})
	if err != nil {
		return err
	}
	subscription, err := c.Follow(ctx, room, 0)
	if err != nil {
		return err
	}
	for event, err := range subscription.Events(ctx) {
		if err != nil {
			return err
		}
		if event.Content != "" {
			fmt.Printf("%d %s: %q\n", event.Seq, event.User, event.Content)
		}
		if event.Seq >= ack.Seq {
			break
		}
	}
	return nil
}

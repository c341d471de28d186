// Command gobot is a bot that answers direct messages and mentions, word by word.
package main

import (
	"context"
	"crypto/x509"
	"flag"
	"fmt"
	"iter"
	"log"
	"os"
	"os/signal"
	"strings"

	"github.com/starling-im/starling/chatai"
	"github.com/starling-im/starling/client"
)

func main() {
	addr := flag.String("addr", "localhost:7400", "host:port of a node")
	caFile := flag.String("ca", "", "PEM file of a private CA that signed the node's web certificate")
	token := flag.String("token", "", "the token of the bot's user")
	flag.Parse()
	cfg := client.Config{
		Addrs:   []string{*addr},
		Nearest: true,
		// A long-running bot fetches a new token from its backend here.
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
	if err := run(cfg); err != nil {
		log.Fatal(err)
	}
}

func run(cfg client.Config) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	c, err := client.Dial(ctx, cfg)
	if err != nil {
		return err
	}
	defer c.Close()
	fmt.Println("listening as", c.User())
	return chatai.Run(ctx, c, func(ctx context.Context, t *chatai.Trigger) error {
		return t.Pipe(model(ctx, t.Messages))
	}, chatai.Options{})
}

// model repeats the question. Replace it with a call of your language model.
func model(ctx context.Context, messages []chatai.Message) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		for word := range strings.SplitAfterSeq("You said: "+messages[len(messages)-1].Content, " ") {
			if !yield(word, ctx.Err()) {
				return
			}
		}
	}
}

package client_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"sync"
	"time"

	"github.com/starling-im/starling/client"
)

var startTestNode = client.StartFakeNode

func fetchToken(context.Context) (string, error) { return "token", nil }

// connect returns a client of a new test node, and a function that stops both.
func connect() (*client.Client, func()) {
	addr, roots, stop := startTestNode()
	c, err := client.Dial(context.Background(), client.Config{Addrs: []string{addr}, RootCAs: roots, Token: fetchToken})
	if err != nil {
		log.Fatal(err)
	}
	return c, func() { c.Close(); stop() }
}

// Connect, subscribe to a room, send a message and receive it.
func Example() {
	addr, roots, stop := startTestNode() // stands in for your cluster
	defer stop()

	ctx := context.Background()
	c, err := client.Dial(ctx, client.Config{
		Addrs:   []string{addr}, // such as "chat.example.org:7400"
		RootCAs: roots,          // not needed with a public certificate
		Token:   fetchToken,     // asks your backend for the user's token
	})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	lobby := c.Room("lobby")
	subscription, err := lobby.Subscribe(ctx)
	if err != nil {
		log.Fatal(err)
	}
	if _, err := lobby.Send(ctx, "hello"); err != nil {
		log.Fatal(err)
	}
	event, err := subscription.Next(ctx)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(event.Seq, event.Content)
	// Output: 1 hello
}

// A message takes effect once, however often it is sent with the same ID.
func ExampleClient_Publish() {
	c, stop := connect() // calls Dial, as in the package example
	defer stop()

	for range 2 {
		ack, err := c.Publish(context.Background(), client.Message{Room: "orders", ID: "order-4711", Content: "shipped"})
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println("seq", ack.Seq, "duplicate", ack.Duplicate)
	}
	// Output:
	// seq 1 duplicate false
	// seq 1 duplicate true
}

// A send is acknowledged, is rejected, or has an unknown outcome.
func ExampleRoom_Send_errors() {
	c, stop := connect() // calls Dial, as in the package example
	defer stop()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()

	for _, room := range []string{"lobby", "staff"} {
		ack, err := c.Room(room).Send(ctx, "hello")
		var unknown *client.Unknown
		switch {
		case err == nil:
			fmt.Println(room, "stored it with seq", ack.Seq)
		case errors.As(err, &unknown): // check first: it can wrap the errors below
			fmt.Println(room, "may have it; resend with the ID", unknown.ID)
		case errors.Is(err, client.ErrNotMember):
			fmt.Println(room, "is for members only")
		default:
			fmt.Println(room, "rejected it:", client.ErrorCode(err))
		}
	}
	// Output:
	// lobby stored it with seq 1
	// staff is for members only
}

// Send pipelines messages without waiting for each ack. They keep their order.
func ExampleClient_Send() {
	c, stop := connect() // calls Dial, as in the package example
	defer stop()

	var sends sync.WaitGroup
	seqs := make([]uint64, 3)
	for i, text := range []string{"ready", "set", "go"} {
		sends.Add(1)
		c.Send(context.Background(), client.Message{Room: "lobby", Content: text}, func(ack client.Ack, err error) {
			defer sends.Done()
			if err != nil {
				log.Print(err)
			}
			seqs[i] = ack.Seq
		})
	}
	sends.Wait()
	fmt.Println(seqs)
	// Output: [1 2 3]
}

// A program that stores the seq of its last event can continue there after a restart.
func ExampleRoom_Subscribe() {
	c, stop := connect() // calls Dial, as in the package example
	defer stop()
	ctx := context.Background()

	const storedSeq = 1
	news := c.Room("news")
	subscription, err := news.Subscribe(ctx, client.After(storedSeq))
	if tooFar, ok := errors.AsType[*client.TooFar](err); ok {
		// Skip ahead. Client.History has the retained events up to Head.
		subscription, err = news.Subscribe(ctx, client.After(tooFar.Head))
	}
	if err != nil {
		log.Fatal(err)
	}
	defer subscription.Close()

	for event, err := range subscription.Events(ctx) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(event.Seq, event.Content)
		if event.Seq == subscription.Head() {
			break // caught up; keep reading to wait for new events
		}
	}
	// Output:
	// 2 second
	// 3 third
}

// Read a room's whole history, two events per page.
func ExampleClient_History() {
	c, stop := connect() // calls Dial, as in the package example
	defer stop()

	for after, more := uint64(0), true; more; {
		page, err := c.History(context.Background(), "news", after, 2, client.Linearizable())
		if err != nil {
			log.Fatal(err)
		}
		for _, event := range page.Events {
			fmt.Println(event.Seq, event.Content)
			after = event.Seq
		}
		more = page.More
	}
	// Output:
	// 1 first
	// 2 second
	// 3 third
}

package main

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"sync"

	sdk "github.com/centrifugal/centrifuge-go"

	"github.com/starling-im/starling/bench/internal/talk"
)

// centrifugeClientsPart is to Centrifuge what ../test/sdkclients is to Starling.
const centrifugeClientsPart = "centrifuge-clients"

// runCentrifugeClients runs clients of Centrifuge's Go SDK, with its default timeouts and delays, until ctx ends.
func runCentrifugeClients(ctx context.Context, s sdkSpec) error {
	dialer, err := talk.NewDialer(talk.Target{CA: s.CA, Name: s.ServerName})
	if err != nil {
		return err
	}
	joining := make(chan struct{}, dialsAtOnce)
	for i := range s.Clients {
		select {
		case joining <- struct{}{}:
		case <-ctx.Done():
			return nil
		}
		n := i % s.Addresses
		from := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, byte(1+n>>16), byte(n>>8), byte(n))}}
		c := sdk.NewProtobufClient("wss://"+s.Addr+talk.CentrifugePath, sdk.Config{
			TLSConfig: dialer.TLS(),
			NetDialContext: func(ctx context.Context, network, addr string) (net.Conn, error) {
				fmt.Println(eventDialed, i)
				return from.DialContext(ctx, network, addr)
			},
		})
		sub, err := c.NewSubscription("room" + strconv.Itoa(i/s.RoomSize))
		if err != nil {
			return err
		}
		joined := sync.OnceFunc(func() { <-joining })
		sub.OnSubscribed(func(sdk.SubscribedEvent) {
			fmt.Println(eventSubscribed, i)
			joined()
		})
		sub.OnPublication(func(sdk.PublicationEvent) { fmt.Println(eventReceived, i) })
		if err := sub.Subscribe(); err != nil {
			return err
		}
		go func() { _ = c.Connect() }() // it retries after an error
	}
	<-ctx.Done()
	return nil
}

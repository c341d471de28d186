package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"github.com/pion/stun/v4"
)

// An audio stream resembles Opus at 32 kbit/s in SRTP.
const (
	audioBytes    = 120
	audioInterval = 20 * time.Millisecond
)

type turnCredentials struct{ Username, Credential string }

// A phone is a TURN client over UDP with one channel.
type phone struct {
	net.Conn
	auth    []stun.Setter
	relayed stun.XORMappedAddress
}

// allocate returns a phone with an allocation. Its socket closes with ctx.
func allocate(ctx context.Context, addr string, c turnCredentials) (*phone, error) {
	conn, err := net.Dial("udp", addr)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	p, udp := &phone{Conn: conn}, stun.RawAttribute{Type: stun.AttrRequestedTransport, Value: []byte{17, 0, 0, 0}}
	var realm stun.Realm
	var nonce stun.Nonce
	if challenge, err := p.request(ctx, stun.MethodAllocate, udp); challenge.Parse(&realm, &nonce) != nil {
		return nil, fmt.Errorf("no TURN challenge: %w", err)
	}
	p.auth = []stun.Setter{stun.NewUsername(c.Username), realm, nonce, stun.NewLongTermIntegrity(c.Username, realm.String(), c.Credential)}
	response, err := p.request(ctx, stun.MethodAllocate, udp)
	if err != nil {
		return nil, err
	}
	return p, p.relayed.GetFromAs(response, stun.AttrXORRelayedAddress)
}

// request repeats a request until it is answered, which also waits for a server that is starting.
func (p *phone) request(ctx context.Context, method stun.Method, attributes ...stun.Setter) (*stun.Message, error) {
	ctx, cancel := context.WithTimeout(ctx, startWithin)
	defer cancel()
	m := stun.MustBuild(append(append([]stun.Setter{stun.TransactionID, stun.NewType(method, stun.ClassRequest)}, attributes...), p.auth...)...)
	for buffer, response := make([]byte, 1500), new(stun.Message); ; {
		_, _ = p.Write(m.Raw)
		_ = p.SetReadDeadline(time.Now().Add(time.Second))
		if n, _ := p.Read(buffer); stun.Decode(buffer[:n], response) == nil && response.TransactionID == m.TransactionID {
			if failure := new(stun.ErrorCodeAttribute); failure.GetFrom(response) == nil {
				return response, fmt.Errorf("TURN %v: %v", method, failure)
			}
			return response, p.SetReadDeadline(time.Time{})
		}
		if err := pause(ctx, pollEvery); err != nil {
			return response, fmt.Errorf("TURN %v: %w", method, err)
		}
	}
}

// AddTo names p as the peer of a ChannelBind request.
func (p *phone) AddTo(m *stun.Message) error {
	m.Add(stun.AttrChannelNumber, []byte{0x40, 0, 0, 0})
	return p.relayed.AddToAs(m, stun.AttrXORPeerAddress)
}

// audio counts the packets of all calls.
type audio struct{ sent, received atomic.Int64 }

// startAudio connects each even user with the next one, and sends in both directions until ctx ends.
func startAudio(ctx context.Context, addr string, users []turnCredentials) (a *audio, err error) {
	a, phones := new(audio), make([]*phone, len(users))
	for i, user := range users {
		if phones[i], err = allocate(ctx, addr, user); err != nil {
			return nil, err
		}
	}
	packet := append([]byte{0x40, 0, 0, audioBytes}, make([]byte, audioBytes)...)
	for i, p := range phones {
		if _, err := p.request(ctx, stun.MethodChannelBind, phones[i^1]); err != nil {
			return nil, err
		}
		go func() {
			for buffer := make([]byte, 1500); ctx.Err() == nil; {
				if n, _ := p.Read(buffer); n == len(packet) {
					a.received.Add(1)
				}
			}
		}()
	}
	go func() {
		gap := audioInterval / time.Duration(len(phones))
		for n, began := 0, time.Now(); pause(ctx, time.Until(began.Add(time.Duration(n)*gap))) == nil; n++ {
			_, _ = phones[n%len(phones)].Write(packet)
			a.sent.Add(1)
		}
	}()
	return a, nil
}

// during returns how many packets arrive while work runs, and their percentage of those sent.
func (a *audio) during(work func() error) (packets, percent float64, err error) {
	sent, received := a.sent.Load(), a.received.Load()
	if err := work(); err != nil {
		return 0, 0, err
	}
	if a.received.Load() == 0 {
		return 0, 0, errors.New("no audio was relayed")
	}
	packets = float64(a.received.Load() - received)
	return packets, 100 * packets / float64(a.sent.Load()-sent), nil
}

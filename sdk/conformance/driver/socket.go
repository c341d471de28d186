package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"github.com/gobwas/ws"

	"github.com/starling-im/starling/wire"
)

const (
	frameHeader = 6
	// maxMessage limits a WebSocket message.
	maxMessage = 4 << 20
)

// A socket carries protocol frames over one WebSocket. It shares no code with an SDK.
type socket struct {
	net.Conn
	in     io.Reader
	toNode bool // the driver is the client, and masks what it writes
	unread []byte
}

func (c *cluster) dial(ctx context.Context, n *node, path string) (*socket, error) {
	conn, buffered, _, err := ws.Dialer{Protocols: []string{wire.WebSocketProtocol}, TLSConfig: c.tls}.Dial(ctx, "wss://"+n.Addr+path)
	if err != nil {
		return nil, err
	}
	if buffered != nil {
		return &socket{Conn: conn, in: buffered, toNode: true}, nil
	}
	return &socket{Conn: conn, in: conn, toNode: true}, nil
}

// read returns the next protocol frame. It passes pings, pongs and close frames to control.
func (s *socket) read(control func(ws.Frame) error) (*wire.Frame, error) {
	for {
		if len(s.unread) >= frameHeader {
			if end := frameHeader + int(binary.BigEndian.Uint32(s.unread[2:])); end <= len(s.unread) || end > maxMessage {
				f, err := wire.NewReader(bytes.NewReader(s.unread), wire.ClientFrame).Frame()
				s.unread = s.unread[min(end, len(s.unread)):]
				return f, err
			}
		}
		h, err := ws.ReadHeader(s.in)
		if err != nil {
			return nil, err
		}
		if h.Length > maxMessage || h.OpCode == ws.OpText {
			return nil, fmt.Errorf("unexpected WebSocket message of type %d with %d bytes", h.OpCode, h.Length)
		}
		payload := make([]byte, h.Length)
		if _, err := io.ReadFull(s.in, payload); err != nil {
			return nil, err
		}
		if h.Masked {
			ws.Cipher(payload, h.Mask, 0)
		}
		if !h.OpCode.IsControl() {
			s.unread = append(s.unread, payload...)
		} else if err := control(ws.NewFrame(h.OpCode, true, payload)); err != nil {
			return nil, err
		}
	}
}

func (s *socket) write(f *wire.Frame) error {
	return s.writeMessage(ws.NewBinaryFrame(wire.AppendMessage(nil, f)))
}

func (s *socket) writeMessage(f ws.Frame) error {
	if s.toNode {
		f = ws.MaskFrame(f)
	}
	_, err := s.Write(ws.MustCompileFrame(f))
	return err
}

// request sends a frame and returns the response. An Error frame becomes a *wire.Error.
func (s *socket) request(id uint64, f *wire.Frame) (*wire.Frame, error) {
	f.Id = id
	if err := s.write(f); err != nil {
		return nil, err
	}
	for {
		response, err := s.read(func(ws.Frame) error { return nil })
		switch {
		case err != nil:
			return nil, err
		case response.GetError() != nil:
			return nil, response.GetError()
		case response.Id == id:
			return response, nil
		}
	}
}

// ask sends one request as a user, past the proxies and the SDK. It retries at any node until it has
// a response or a final error.
func (c *cluster) ask(ctx context.Context, user string, request *wire.Frame) (response *wire.Frame, err error) {
	tries := 0
	timeout := retry(ctx, remotePoll, func() error {
		response, err = c.askNode(ctx, c.nodes[tries%len(c.nodes)], user, request)
		tries++
		if e, ok := errors.AsType[*wire.Error](err); ok && !e.Retryable {
			return nil
		}
		return err
	})
	if timeout != nil {
		return nil, timeout
	}
	return response, err
}

func (c *cluster) askNode(ctx context.Context, n *node, user string, request *wire.Frame) (*wire.Frame, error) {
	s, err := c.dial(ctx, n, "/ws")
	if err != nil {
		return nil, err
	}
	defer s.Close()
	defer context.AfterFunc(ctx, func() { _ = s.Close() })()
	hello := &wire.Hello{Token: c.key.mint(c.app, user, time.Hour), Device: "driver"}
	if _, err := s.request(1, &wire.Frame{Body: &wire.Frame_Hello{Hello: hello}}); err != nil {
		return nil, err
	}
	return s.request(2, request)
}

// describe returns the lower-case name of a frame's type and its fields, without credentials.
func describe(f *wire.Frame) (name string, fields object) {
	body, _ := generic(f.Body).(object)
	for key, value := range body { // there is one
		name = strings.ToLower(key)
		fields, _ = value.(object)
	}
	for _, secret := range []string{"token", "resume", "resume_token"} {
		if fields[secret] != nil {
			fields[secret] = true
		}
	}
	return name, fields
}

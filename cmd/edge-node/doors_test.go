//go:build e2e

package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"
	"github.com/quic-go/webtransport-go"

	"github.com/starling-im/starling/wire"
)

// A door is a way by which clients come to a node.
type door string

const (
	overWebSocket    door = "WebSocket"
	overQUIC         door = "QUIC"
	overWebTransport door = "WebTransport"
	overEvents       door = "server-sent events"
)

var doors = []door{overWebSocket, overQUIC, overWebTransport, overEvents}

func (c rawConfig) webTransport(ctx context.Context, tc *tls.Config) (*raw, error) {
	tc.NextProtos = []string{http3.NextProtoH3}
	tr := &webtransport.Transport{TLSClientConfig: tc, QUICConfig: &quic.Config{
		EnableDatagrams: true, EnableStreamResetPartialDelivery: true,
		KeepAlivePeriod: time.Second, MaxIdleTimeout: 4 * time.Second, // until a killed node is given up
	}}
	if c.over != nil {
		tr.DialAddr = func(ctx context.Context, _ string, t *tls.Config, q *quic.Config) (*quic.Conn, error) {
			return c.over.Dial(ctx, net.UDPAddrFromAddrPort(netip.MustParseAddrPort(c.node)), t, q)
		}
	}
	_, s, err := tr.Dial(ctx, "https://"+c.node+"/wt", nil)
	if err != nil {
		return nil, errors.Join(err, tr.Close())
	}
	hangUp := func() { _, _ = s.CloseWithError(wire.CloseNormal, ""), tr.Close() }
	commands, err := s.OpenStreamSync(ctx)
	if err != nil {
		hangUp()
		return nil, err
	}
	return &raw{
		commands: commands, answers: wire.NewReader(rawWeb{commands}, wire.ClientFrame), close: hangUp,
		events: func() (*wire.Reader, error) {
			s, err := s.AcceptUniStream(context.Background())
			return wire.NewReader(s, wire.ClientFrame), err
		},
	}, nil
}

// rawWeb reads why a session has ended where that comes before the last frame, which says it too.
type rawWeb struct{ io.Reader }

func (w rawWeb) Read(p []byte) (int, error) {
	n, err := w.Reader.Read(p)
	var end *webtransport.SessionError
	if errors.As(err, &end) {
		code, message, _ := strings.Cut(end.Message, ": ")
		err = &wire.Error{Code: code, Message: message}
	}
	return n, err
}

func (c rawConfig) serverSent(ctx context.Context, tc *tls.Config) (*raw, error) {
	tr := &http.Transport{TLSClientConfig: tc}
	s := &rawEvents{client: &http.Client{Transport: tr}, url: "https://" + c.node + "/sse"}
	answer, err := s.client.Get(s.url)
	if err != nil {
		return nil, err
	}
	hangUp := func() { _ = answer.Body.Close(); tr.CloseIdleConnections() }
	defer context.AfterFunc(ctx, hangUp)()
	s.lines = bufio.NewScanner(answer.Body)
	kind, id, err := s.next()
	if err != nil || kind != "open" {
		hangUp()
		return nil, fmt.Errorf("the node answers %s, and begins with %q %q: %w", answer.Status, kind, id, err)
	}
	s.id = id
	r := &raw{commands: s, answers: wire.NewReader(s, wire.ClientFrame), close: hangUp}
	r.events = func() (*wire.Reader, error) { return r.answers, nil }
	return r, nil
}

// rawEvents is a session over HTTP alone as one stream: events bring what is read, and each
// write is a POST.
type rawEvents struct {
	client *http.Client
	url    string
	id     string
	lines  *bufio.Scanner
	rest   []byte
}

func (s *rawEvents) next() (kind, data string, err error) {
	for s.lines.Scan() {
		name, value, _ := strings.Cut(s.lines.Text(), ": ")
		switch name {
		case "event":
			kind = value
		case "data":
			data = value
		case "":
			return kind, data, nil
		}
	}
	return "", "", errors.Join(s.lines.Err(), io.ErrUnexpectedEOF)
}

func (s *rawEvents) Read(p []byte) (int, error) {
	for len(s.rest) == 0 {
		kind, data, err := s.next()
		if err != nil {
			return 0, err
		}
		if kind == "session" || kind == "ping" {
			continue
		}
		if kind == "close" {
			var last struct{ Reason string }
			err = json.Unmarshal([]byte(data), &last)
			code, message, _ := strings.Cut(last.Reason, ": ")
			return 0, errors.Join(err, &wire.Error{Code: code, Message: message})
		}
		if s.rest, err = base64.StdEncoding.DecodeString(data); err != nil {
			return 0, err
		}
	}
	n := copy(p, s.rest)
	s.rest = s.rest[n:]
	return n, nil
}

func (s *rawEvents) Write(p []byte) (int, error) {
	answer, err := s.client.Post(s.url, "text/plain", strings.NewReader(s.id+" "+base64.StdEncoding.EncodeToString(p)))
	if err != nil {
		return 0, err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusNoContent && answer.StatusCode != http.StatusNotFound { // then the last event says why
		return 0, fmt.Errorf("the node answers %s", answer.Status)
	}
	return len(p), nil
}

// Package calltest is a participant of group calls for tests. It connects as a browser does, through
// TURN, but sends made-up media. It works in a synctest bubble.
package calltest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"testing"

	"github.com/pion/sdp/v3"
	"github.com/pion/turn/v5"
	"github.com/pion/webrtc/v4"

	"github.com/starling-im/starling/internal/feature/call/rtc"
)

// Relay is a TURN server, and the client's socket for it.
type Relay struct {
	// Conn is a UDP socket, or the result of TCP. The client closes it.
	Conn net.PacketConn
	// Addr is the server's IP address and port.
	Addr               string
	Username, Password string
}

// TCP makes a Relay.Conn of a connection to the server.
func TCP(conn net.Conn) net.PacketConn { return turn.NewSTUNConn(conn) }

// Client is one device in one call. Apart from Connect, its methods are safe for concurrent use.
type Client struct {
	conn   *webrtc.PeerConnection
	socket rtc.Socket
	offer  webrtc.SessionDescription
	voice  sender
	screen sender

	ctx       context.Context // ends with the client
	cancel    context.CancelFunc
	connected chan struct{}
	changed   chan struct{} // what the client is to send
	running   sync.WaitGroup

	mu        sync.Mutex
	transport net.PacketConn
	turn      *turn.Client
	wishes    wishes
	requests  int // for keyframes
	nacks     int
	watchers  map[*[]Packet]bool
}

type sender struct {
	*webrtc.RTPSender
	track *webrtc.TrackLocalStaticRTP
}

// New returns a client that has an offer. It is closed at the end of the test.
func New(t testing.TB) *Client {
	t.Helper()
	c := &Client{connected: make(chan struct{}), changed: make(chan struct{}, 1), watchers: map[*[]Packet]bool{}}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	conn, err := rtc.NewConnection(&c.socket, webrtc.SettingEngine{})
	if err != nil {
		t.Fatal(err)
	}
	c.conn = conn
	t.Cleanup(c.Close)
	connected := sync.OnceFunc(func() { close(c.connected) })
	conn.OnConnectionStateChange(func(state webrtc.PeerConnectionState) {
		switch state {
		case webrtc.PeerConnectionStateConnected:
			connected()
		case webrtc.PeerConnectionStateFailed, webrtc.PeerConnectionStateClosed:
			c.cancel()
		}
	})
	conn.OnTrack(c.readTrack)
	if err := c.makeOffer(); err != nil {
		t.Fatal(err)
	}
	return c
}

func (c *Client) makeOffer() (err error) {
	c.voice, err = c.addTrack(rtc.Opus, "voice")
	if err != nil {
		return err
	}
	for range 2 {
		init := webrtc.RTPTransceiverInit{Direction: webrtc.RTPTransceiverDirectionRecvonly}
		if _, err := c.conn.AddTransceiverFromKind(webrtc.RTPCodecTypeAudio, init); err != nil {
			return err
		}
	}
	c.screen, err = c.addTrack(rtc.VP8, "screen")
	if err != nil {
		return err
	}
	c.offer, err = c.conn.CreateOffer(nil)
	return err
}

func (c *Client) addTrack(codec webrtc.RTPCodecCapability, name string) (sender, error) {
	track, err := webrtc.NewTrackLocalStaticRTP(codec, name, name)
	if err != nil {
		return sender{}, err
	}
	s, err := c.conn.AddTrack(track)
	return sender{s, track}, err
}

// Offer returns the offer for joining.
func (c *Client) Offer() string { return c.offer.SDP }

// Connect takes an allocation, and returns when media can flow.
func (c *Client) Connect(ctx context.Context, relay Relay, answer string) error {
	if err := c.allocate(ctx, relay); err != nil {
		return fmt.Errorf("TURN: %w", err)
	}
	if err := c.conn.SetLocalDescription(c.offer); err != nil {
		return err
	}
	err := c.conn.SetRemoteDescription(webrtc.SessionDescription{Type: webrtc.SDPTypeAnswer, SDP: answer})
	if err != nil {
		return err
	}
	select {
	case <-c.connected:
	case <-c.ctx.Done():
		return errors.New("the connection failed")
	case <-ctx.Done():
		return ctx.Err()
	}
	levelExtension := rtc.ExtensionID(c.voice.GetParameters().RTPParameters, sdp.AudioLevelURI)
	c.running.Go(func() { c.send(levelExtension) })
	c.running.Go(c.readFeedback)
	return nil
}

func (c *Client) allocate(ctx context.Context, relay Relay) error {
	network, err := rtc.NoNetwork()
	if err != nil {
		return err
	}
	client, err := turn.NewClient(&turn.ClientConfig{
		Conn: relay.Conn, TURNServerAddr: relay.Addr, Username: relay.Username, Password: relay.Password,
		Net: network, LoggerFactory: rtc.Quiet, RequestedAddressFamily: turn.RequestedAddressFamilyIPv4,
	})
	if err != nil {
		return err
	}
	c.mu.Lock()
	c.transport, c.turn = relay.Conn, client
	c.mu.Unlock()
	if err := client.Listen(); err != nil {
		return err
	}
	c.socket.Conn, err = client.AllocateWithContext(ctx)
	if err != nil {
		return err
	}
	// The first packet to a host waits for a permission while it holds a mutex. A second one would wait
	// for that mutex, which stops a bubble's clock. All of a node's relayed addresses have one host.
	_, err = c.socket.Conn.WriteTo([]byte{0xff}, c.socket.Conn.LocalAddr())
	return err
}

// Done is closed when the connection has ended.
func (c *Client) Done() <-chan struct{} { return c.ctx.Done() }

// Close ends the connection, and tells the node.
func (c *Client) Close() {
	c.cancel()
	_ = c.conn.Close()
	if c.socket.Conn != nil {
		_ = c.socket.Conn.Close()
	}
	c.closeTransport()
	c.running.Wait()
}

// Crash ends the connection without a further packet.
func (c *Client) Crash() {
	c.closeTransport()
	c.Close()
}

func (c *Client) closeTransport() {
	c.mu.Lock()
	transport, client := c.transport, c.turn
	c.mu.Unlock()
	if transport != nil {
		_ = transport.Close()
		client.Close()
	}
}

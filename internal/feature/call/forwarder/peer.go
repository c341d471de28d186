package forwarder

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pion/rtcp"
	"github.com/pion/sdp/v3"
	"github.com/pion/webrtc/v4"

	"github.com/starling-im/starling/internal/feature/call/media"
	"github.com/starling-im/starling/internal/feature/call/rtc"
	"github.com/starling-im/starling/internal/feature/call/turnrelay"
)

const (
	// connectTimeout ends a peer whose client passes the ICE checks but never finishes the handshake.
	connectTimeout = 20 * time.Second
	// tickInterval is how often a viewer looks at its timeouts while no packet comes.
	tickInterval = 250 * time.Millisecond
	// These limit the packets that wait for a peer's goroutine. Further ones are dropped.
	maxQueuedScreen, maxQueuedFeedback = 512, 16
)

// Participant is a device that joins a call at this node.
type Participant struct {
	// ID is not 0. It is the source of the device's packets, and their CSRC.
	ID uint32
	// Grant is that of the device's TURN credentials. Its Call must be unique to the participant.
	Grant turnrelay.Grant
	Offer string
	// OnEnd, if set, is called once and without locks when the peer ends for any reason, unless Join
	// fails. It should revoke the grant, whose allocations are closed next.
	OnEnd func()
}

// Peer is the forwarder's end of a participant's connection.
type Peer struct {
	call     *Call
	id       uint32
	grant    turnrelay.Grant
	onEnd    func()
	endpoint *turnrelay.Endpoint
	conn     *webrtc.PeerConnection

	done                chan struct{}
	closeOnce           sync.Once
	connected           atomic.Bool
	maySpeak, mayShare  atomic.Bool
	hasVoice, hasScreen atomic.Bool // whether a goroutine reads that track
	screenSSRC          atomic.Uint32
	screenQueue         chan media.Packet
	feedback            chan []rtcp.Packet
	keyFrameWanted      chan struct{}

	// Owned by sendVoices.
	picker *media.Picker
	voices [media.Speakers]voiceSlot

	viewer viewer // owned by run
}

// Join adds a participant, and returns the answer to its offer. It waits for no network. The peer
// receives media once the client has connected, and may send none before Allow.
func (c *Call) Join(ctx context.Context, who Participant) (*Peer, string, error) {
	if who.ID == 0 {
		return nil, "", errors.New("a participant's ID must not be 0")
	}
	offer, err := cleanOffer(who.Offer)
	if err != nil {
		return nil, "", fmt.Errorf("%w: %w", ErrOffer, err)
	}
	p := &Peer{
		call: c, id: who.ID, grant: who.Grant, onEnd: who.OnEnd,
		done:           make(chan struct{}),
		screenQueue:    make(chan media.Packet, maxQueuedScreen),
		feedback:       make(chan []rtcp.Packet, maxQueuedFeedback),
		keyFrameWanted: make(chan struct{}, 1),
		picker:         media.NewPicker(media.Speakers),
	}
	if err := p.open(); err != nil {
		return nil, "", err
	}
	answer, err := p.negotiate(ctx, offer)
	if err == nil {
		err = c.add(p)
	}
	if err != nil {
		p.Close()
		p.release()
		return nil, "", err
	}
	return p, answer, nil
}

func (p *Peer) open() (err error) {
	p.endpoint, err = p.call.forwarder.relay.Listen(p.grant)
	if err != nil {
		return err
	}
	settings := webrtc.SettingEngine{BufferFactory: newBufferFactory(p.Close)}
	settings.SetLite(true)
	p.conn, err = rtc.NewConnection(&rtc.Socket{Conn: &guardedConn{PacketConn: p.endpoint}}, settings)
	if err != nil {
		return errors.Join(err, p.endpoint.Close())
	}
	p.conn.OnTrack(p.readTrack)
	p.conn.OnConnectionStateChange(func(state webrtc.PeerConnectionState) {
		switch state {
		case webrtc.PeerConnectionStateConnected:
			p.connected.Store(true)
		case webrtc.PeerConnectionStateFailed, webrtc.PeerConnectionStateClosed:
			p.Close()
		}
	})
	return nil
}

func (p *Peer) negotiate(ctx context.Context, offer string) (string, error) {
	gathered := webrtc.GatheringCompletePromise(p.conn)
	if err := p.accept(offer); err != nil {
		return "", fmt.Errorf("%w: %.200q", ErrOffer, err.Error())
	}
	select {
	case <-gathered:
		return withLimits(p.conn.LocalDescription().SDP)
	case <-ctx.Done():
		return "", ctx.Err()
	}
}

// accept gives each media section of the offer a track, and sets both descriptions.
func (p *Peer) accept(offer string) error {
	err := p.conn.SetRemoteDescription(webrtc.SessionDescription{Type: webrtc.SDPTypeOffer, SDP: offer})
	if err != nil {
		return err
	}
	for i := range p.voices {
		track, sender, err := p.addTrack(rtc.Opus, fmt.Sprint("voice", i))
		if err != nil {
			return err
		}
		extension := rtc.ExtensionID(sender.GetParameters().RTPParameters, sdp.AudioLevelURI)
		p.voices[i] = voiceSlot{track: track, extension: extension}
	}
	track, sender, err := p.addTrack(rtc.VP8, "screen")
	if err != nil {
		return err
	}
	answer, err := p.conn.CreateAnswer(nil)
	if err != nil {
		return err
	}
	if err := p.conn.SetLocalDescription(answer); err != nil {
		return err
	}
	extension := rtc.ExtensionID(sender.GetParameters().RTPParameters, sdp.TransportCCURI)
	p.viewer = viewer{slot: screenSlot{track: track, extension: extension}, request: p.call.requestKeyFrame}
	go p.readFeedback(sender)
	return nil
}

// addTrack gives each track its own stream, so that a browser delays no voice to match the screen.
func (p *Peer) addTrack(codec webrtc.RTPCodecCapability, name string) (packetWriter, *webrtc.RTPSender, error) {
	track, err := webrtc.NewTrackLocalStaticRTP(codec, name, name)
	if err != nil {
		return nil, nil, err
	}
	sender, err := p.conn.AddTrack(track)
	return track, sender, err
}

// Allow sets what the participant may send from now on. A screen also needs Call.SetScreen.
func (p *Peer) Allow(voice, screen bool) {
	p.maySpeak.Store(voice)
	p.mayShare.Store(screen)
}

// Close stops the peer's media at once. The connection closes in the background, because that can block.
func (p *Peer) Close() {
	p.closeOnce.Do(func() { close(p.done) })
	p.call.remove(p)
}

func (p *Peer) isClosed() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

func (p *Peer) run() {
	p.serve()
	p.Close()
	if p.onEnd != nil {
		p.onEnd()
	}
	p.release()
	// A client that has crashed would keep its allocations until they expire.
	p.call.forwarder.relay.Close(func(g turnrelay.Grant) bool { return g == p.grant })
}

func (p *Peer) release() {
	_ = p.conn.Close()
	_ = p.endpoint.Close()
}

// serve sends the participant the screen until the peer ends.
func (p *Peer) serve() {
	timer, started := time.NewTimer(untilNextTick()), time.Now()
	defer timer.Stop()
	for !p.isClosed() {
		select {
		case <-p.done:
		case <-p.endpoint.Done():
			return
		case packet := <-p.screenQueue:
			p.currentViewer().receive(packet, time.Now())
		case packets := <-p.feedback:
			p.currentViewer().handleFeedback(packets, time.Now())
		case <-p.keyFrameWanted:
			if ssrc := p.screenSSRC.Load(); ssrc != 0 {
				_ = p.conn.WriteRTCP([]rtcp.Packet{&rtcp.PictureLossIndication{MediaSSRC: ssrc}})
			}
		case <-timer.C:
			timer.Reset(untilNextTick())
			if p.connected.Load() {
				p.tick()
			} else if time.Since(started) > connectTimeout {
				return
			}
		}
	}
}

// untilNextTick lets all peers share one wake-up of the process.
func untilNextTick() time.Duration {
	return tickInterval - time.Duration(time.Now().UnixNano())%tickInterval
}

func (p *Peer) tick() {
	p.currentViewer().tick(time.Now())
	if p.call.keyFrameOwed.Load() {
		p.call.requestKeyFrame(p.id)
	}
}

// currentViewer returns the viewer after telling it whose screen to show.
func (p *Peer) currentViewer() *viewer {
	s := p.call.share.Load()
	if s != nil && s.source == p.id {
		s = nil
	}
	p.viewer.watch(s)
	return &p.viewer
}

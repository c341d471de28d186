// Package forwarder is the selective forwarding unit of group calls on one node.
//
// Each participant has an ICE-lite peer on an in-memory endpoint of the TURN relay, so the forwarder
// opens no socket. A connection is negotiated once, with three slots for voices and one for a screen.
//
// The goroutine that reads a packet offers it to a queue, and never waits. One goroutine per call
// sends the voices, and one per peer sends the screen. The relay drops what a client's connection
// does not take, so a slow receiver delays nobody else.
package forwarder

import (
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/internal/feature/call/media"
	"github.com/starling-im/starling/internal/feature/call/turnrelay"
)

const (
	// keyFrameInterval is the least time between two requests to the sharer.
	keyFrameInterval = time.Second
	// speakingHold is how long a source counts as speaking after its last loud packet.
	speakingHold = 500 * time.Millisecond
	// maxSpeaking limits the sources that count as speaking at once.
	maxSpeaking = 128
	// maxQueuedVoice limits the packets that wait for a call's goroutine. Further ones are dropped.
	maxQueuedVoice = 64
)

// ErrClosed is the error of Join after Call.Close.
var ErrClosed = errors.New("the call is closed")

// Config configures a Forwarder.
type Config struct{ Relay *turnrelay.Relay }

// Forwarder opens the calls of one node. It and its calls and peers are safe for concurrent use.
type Forwarder struct {
	relay   *turnrelay.Relay
	running sync.WaitGroup
}

// New returns a forwarder. It runs nothing until somebody joins.
func New(cfg Config) *Forwarder { return &Forwarder{relay: cfg.Relay} }

// Wait returns when all peers have ended. Close the calls first.
func (f *Forwarder) Wait() { f.running.Wait() }

// Call is this node's part of one group call.
type Call struct {
	forwarder *Forwarder
	send      func(media.Packet)
	share     atomic.Pointer[share] // nil if nobody shares a screen
	// keyFrameOwed is set from another node's request until the local sharer's next keyframe. Local
	// viewers repeat their own requests.
	keyFrameOwed atomic.Bool

	// mu is never held during a call to pion, the relay or a callback.
	mu     sync.Mutex
	closed bool
	peers  []*Peer          // replaced on each change, so that it can be read after unlocking
	voices chan voicePacket // to sendVoices, which runs while there are peers; otherwise nil
	// loudest spares the peers the voices that none would pick. It has one more slot than they do,
	// because nobody hears their own voice.
	loudest       *media.Picker
	spoke         map[uint32]time.Time
	keyFrameAsked time.Time
}

type voicePacket struct {
	media.Packet
	peers []*Peer
}

// share is one period in which a source shares its screen. Viewers compare it by address.
type share struct{ source uint32 }

// Open starts a call. send receives the audible voices and the screen of local peers, and keyframe
// requests for a remote screen. It is called concurrently, without locks, and must not block.
func (f *Forwarder) Open(send func(media.Packet)) *Call {
	return &Call{forwarder: f, send: send, loudest: media.NewPicker(media.Speakers + 1), spoke: map[uint32]time.Time{}}
}

// SetScreen names the source, local or remote, whose screen is forwarded, or 0 for none. Packets
// cannot tell this, because a still screen sends none until it is asked for a keyframe.
func (c *Call) SetScreen(source uint32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if source == 0 {
		c.share.Store(nil)
	} else if !c.isSharing(source) {
		c.share.Store(&share{source})
		c.keyFrameAsked = time.Time{}
		c.keyFrameOwed.Store(false)
	}
}

func (c *Call) isSharing(source uint32) bool {
	s := c.share.Load()
	return s != nil && s.source == source
}

// Receive takes a packet from another node. It does not block.
func (c *Call) Receive(p media.Packet) {
	if p.Source == 0 || len(p.Payload) > media.MaxPayload {
		return
	}
	// Only a local source is asked for keyframes, and no other node may speak for it.
	local := c.peer(p.Source) != nil
	switch {
	case p.Kind == media.KeyFrameRequest && local && c.isSharing(p.Source):
		c.keyFrameOwed.Store(true)
		c.requestKeyFrame(p.Source)
	case p.Kind == media.Voice && !local:
		c.forwardVoice(p)
	case p.Kind == media.Screen && !local:
		c.forwardScreen(p)
	}
}

func (c *Call) forwardVoice(p media.Packet) {
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	if p.Level >= media.Speech {
		c.markSpeaking(p.Source, now)
	}
	if _, loud := c.loudest.Admit(p.Source, p.Level, now); loud {
		offer(c.voices, voicePacket{p, c.peers})
	}
}

// sendVoices serves all peers of a call, because waking a goroutine for each would cost almost as
// much as sending.
func sendVoices(queue <-chan voicePacket) {
	for p := range queue {
		now := time.Now()
		for _, peer := range p.peers {
			if peer.id == p.Source || !peer.connected.Load() || peer.isClosed() {
				continue
			}
			if i, ok := peer.picker.Admit(p.Source, p.Level, now); ok {
				peer.voices[i].write(p.Packet, now)
			}
		}
	}
}

// forwardScreen reports whether the packet belongs to the shared screen.
func (c *Call) forwardScreen(p media.Packet) bool {
	if !c.isSharing(p.Source) {
		return false
	}
	if startsKeyFrame(p.Payload) {
		c.keyFrameOwed.Store(false)
	}
	for _, peer := range c.currentPeers() {
		if peer.id != p.Source && peer.connected.Load() {
			offer(peer.screenQueue, p)
		}
	}
	return true
}

func offer[T any](queue chan<- T, v T) {
	select {
	case queue <- v:
	default:
	}
}

func (c *Call) requestKeyFrame(source uint32) {
	c.mu.Lock()
	due := !c.closed && c.isSharing(source) && time.Since(c.keyFrameAsked) >= keyFrameInterval
	if due {
		c.keyFrameAsked = time.Now()
	}
	c.mu.Unlock()
	if !due {
		return
	}
	if peer := c.peer(source); peer != nil {
		offer(peer.keyFrameWanted, struct{}{})
		return
	}
	c.send(media.Packet{Kind: media.KeyFrameRequest, Source: source})
}

// Speaking returns the sources, local and remote, that speak now, in ascending order.
func (c *Call) Speaking() []uint32 {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.expireSpeaking(time.Now())
	return slices.Sorted(maps.Keys(c.spoke))
}

// markSpeaking and expireSpeaking require c.mu.
func (c *Call) markSpeaking(source uint32, now time.Time) {
	if len(c.spoke) >= maxSpeaking {
		c.expireSpeaking(now)
	}
	if len(c.spoke) < maxSpeaking {
		c.spoke[source] = now
	}
}

func (c *Call) expireSpeaking(now time.Time) {
	maps.DeleteFunc(c.spoke, func(_ uint32, at time.Time) bool { return now.Sub(at) > speakingHold })
}

// Close closes all peers, without waiting for them.
func (c *Call) Close() {
	c.mu.Lock()
	c.closed = true
	peers := c.peers
	c.mu.Unlock()
	for _, peer := range peers {
		peer.Close()
	}
}

func (c *Call) currentPeers() []*Peer {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.peers
}

func (c *Call) peer(id uint32) *Peer {
	for _, peer := range c.currentPeers() {
		if peer.id == id {
			return peer
		}
	}
	return nil
}

// add starts a peer, unless the call is closed or has its ID.
func (c *Call) add(p *Peer) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return ErrClosed
	}
	if slices.ContainsFunc(c.peers, func(other *Peer) bool { return other.id == p.id }) {
		return errors.New("the participant is already in the call")
	}
	if c.voices == nil {
		queue := make(chan voicePacket, maxQueuedVoice)
		c.voices = queue
		c.forwarder.running.Go(func() { sendVoices(queue) })
	}
	c.peers = append(slices.Clip(c.peers), p)
	c.forwarder.running.Go(p.run)
	return nil
}

func (c *Call) remove(p *Peer) {
	c.mu.Lock()
	defer c.mu.Unlock()
	i := slices.Index(c.peers, p)
	if i < 0 {
		return
	}
	c.peers = slices.Concat(c.peers[:i], c.peers[i+1:])
	c.loudest.Remove(p.id)
	delete(c.spoke, p.id)
	if len(c.peers) == 0 {
		close(c.voices)
		c.voices = nil
	}
}

package wire

import (
	"sync/atomic"
	"time"
)

// Packer encodes frames for one peer node, and compresses them with zstd when that is worthwhile.
// Use it only between nodes: a frame mixes the data of many users, so its compressed size must not
// be observable by clients. The zero Packer compresses without a dictionary.
type Packer struct {
	// RTT returns the minimum round-trip time to the peer, or 0 if it is unknown. It may be nil.
	// Frames to a peer known to be closer than CompressBeyond are not compressed.
	RTT func() time.Duration
	// dictionary is the Dictionary that Agree selected.
	dictionary atomic.Uint32
}

// Agree selects the preferred compression dictionary that both nodes support, given the IDs that
// the peer has advertised.
func (p *Packer) Agree(peerIDs []uint32) { p.dictionary.Store(uint32(sharedDictionary(peerIDs))) }

// Append appends m to dst as one frame, compressed if that is worthwhile.
func (p *Packer) Append(dst []byte, m message) []byte { return p.pack(AppendMessage(dst, m), len(dst)) }

// AppendRun is like the function [AppendRun], but may compress the Events frame.
func (p *Packer) AppendRun(dst []byte, follow uint64, run []byte) []byte {
	return p.pack(AppendRun(dst, follow, run), len(dst))
}

// near reports whether the peer is so close that compression costs more than it saves.
func (p *Packer) near() bool {
	if p.RTT == nil {
		return false
	}
	rtt := p.RTT()
	return 0 < rtt && rtt < CompressBeyond
}

func (p *Packer) pack(dst []byte, start int) []byte {
	if len(dst)-start-headerLen < CompressAbove || p.near() {
		return dst
	}
	return pack(dst, start, Dictionary(p.dictionary.Load()))
}

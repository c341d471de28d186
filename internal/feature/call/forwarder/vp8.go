package forwarder

import "encoding/binary"

// descriptor gives the offsets of fields in a VP8 payload (RFC 7741, 4.2), or 0 for absent ones.
type descriptor struct {
	picture int // a picture ID of 15 bits, as browsers send it
	base    int // TL0PICIDX
	frame   int // what follows the descriptor
}

// parseDescriptor returns the zero value if the payload is too short.
func parseDescriptor(p []byte) descriptor {
	const extended, hasPicture, hasBase, hasLayerOrKey, longPicture = 0x80, 0x80, 0x40, 0x30, 0x80
	if len(p) < 3 {
		return descriptor{}
	}
	if p[0]&extended == 0 {
		return descriptor{frame: 1}
	}
	d := descriptor{frame: 2}
	if p[1]&hasPicture != 0 {
		if p[2]&longPicture != 0 {
			d.picture = d.frame
			d.frame++
		}
		d.frame++
	}
	if p[1]&hasBase != 0 {
		d.base = d.frame
		d.frame++
	}
	if p[1]&hasLayerOrKey != 0 {
		d.frame++
	}
	if d.frame >= len(p) {
		return descriptor{}
	}
	return d
}

// startsKeyFrame reports whether a payload is the first of a keyframe.
func startsKeyFrame(p []byte) bool {
	const startAndPartition, start, interFrame = 0x17, 0x10, 0x01
	d := parseDescriptor(p)
	return d.frame != 0 && p[0]&startAndPartition == start && p[d.frame]&interFrame == 0
}

// pictureNumbers keeps VP8's own counters consecutive when the source changes or frames are left
// out. A browser finds a frame's references by them, and discards frames that seem old.
type pictureNumbers struct {
	picture, pictureOffset uint16
	base, baseOffset       uint8
}

// shift makes the frame of p the next one.
func (n *pictureNumbers) shift(p []byte) {
	d := parseDescriptor(p)
	if d.picture != 0 {
		n.pictureOffset = n.picture + 1 - binary.BigEndian.Uint16(p[d.picture:])
	}
	if d.base != 0 {
		n.baseOffset = n.base + 1 - p[d.base]
	}
}

// rewrite shifts the counters in p, and remembers them if p is the newest packet.
func (n *pictureNumbers) rewrite(p []byte, newest bool) {
	d, next := parseDescriptor(p), *n
	if d.picture != 0 {
		next.picture = binary.BigEndian.Uint16(p[d.picture:]) + n.pictureOffset
		binary.BigEndian.PutUint16(p[d.picture:], next.picture|0x8000)
	}
	if d.base != 0 {
		next.base = p[d.base] + n.baseOffset
		p[d.base] = next.base
	}
	if newest {
		*n = next
	}
}

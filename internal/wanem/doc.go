// Package wanem emulates wide-area latency between nodes that run on one machine.
//
// A packet to a node in another region is delayed by half the measured round-trip
// time between the two regions. Like a router, the emulated link preserves order and
// drops packets when its buffer is full.
package wanem

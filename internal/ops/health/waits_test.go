package health

import (
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/internal/peerop"
)

func TestSecondMachineNotes(t *testing.T) {
	rtt := func(d time.Duration) func(*peerop.LinkHealth) {
		return func(l *peerop.LinkHealth) { l.RTT, l.UsualRTT = d, d }
	}
	for _, test := range []struct {
		name, want string
		change     func(c *snapshot)
	}{
		{"the smallest mesh", "region fra: each ack waits 92 ms", func(*snapshot) {}},
		{"the nearer lender is down", "region fra: each ack waits 165 ms", func(c *snapshot) { c.kill("b") }},
		{"no quorum", "", func(c *snapshot) { c.kill("b", "c") }},
		{"a silent leader", "", func(c *snapshot) { c.kill("a") }},
		{"unknown round trips", "", func(c *snapshot) { c.links("", rtt(0)) }},
		{"a near lender", "", func(c *snapshot) { c.links("b", rtt(4*time.Millisecond)) }},
		{"a second machine that has no replica yet", "", func(c *snapshot) { c.node("d").Region = "fra" }},
		{"survive: region", "", func(c *snapshot) { c.groups[1].survive = "region" }},
		{"a leader away from home", "", func(c *snapshot) { c.groups[1].home = "syd" }},
		{"a site", "", func(c *snapshot) { c.node("a").Site = true }},
	} {
		c := healthy(4)
		c.node("b").Region, c.node("c").Region, c.node("d").Region = "iad", "sin", "syd"
		c.links("", rtt(165*time.Millisecond))
		c.links("b", rtt(92*time.Millisecond))
		test.change(c)
		notes := secondMachineNotes(c)
		if got, _, _ := strings.Cut(strings.Join(notes, "\n"), " for a voter"); got != test.want || len(notes) > 1 {
			t.Errorf("%s: got %q, want %q", test.name, notes, test.want)
		}
	}
}

package geo

import (
	"fmt"
	"time"
)

// Source identifies how a round-trip time was obtained.
type Source string

// The sources of a round-trip time, most reliable first.
const (
	Measured  Source = "measured"  // on the link itself
	Estimated Source = "estimated" // from the coordinates of both ends
	Tabled    Source = "table"     // from the built-in table of regions
	Guessed   Source = "guessed"   // no data; a fixed default
)

// sources lists every Source, most reliable first.
var sources = []Source{Measured, Estimated, Tabled, Guessed}

// defaultRTT replaces an unknown round-trip time. It exceeds any terrestrial one, so known links
// are preferred.
const defaultRTT = 500 * time.Millisecond

// Link describes the network path between two nodes: its round-trip time, the source of that value,
// and its price.
type Link struct {
	RTT   time.Duration
	By    Source
	Price float64 // per GB, in any one currency; 0 = free
}

// Links returns the Link between two nodes. It must be symmetric in a and b.
type Links func(a, b Site) Link

// Know returns the first positive of its arguments, which is the most reliable round-trip time
// available, and its source. If there is none, it returns 500 ms and Guessed.
func Know(measured, estimated, tabled time.Duration) (time.Duration, Source) {
	switch {
	case measured > 0:
		return measured, Measured
	case estimated > 0:
		return estimated, Estimated
	case tabled > 0:
		return tabled, Tabled
	}
	return defaultRTT, Guessed
}

// TableLinks returns Links that look up the nodes' regions in t. All prices are zero.
func TableLinks(t *Table) Links {
	return func(a, b Site) Link {
		rtt, _ := t.RTT(a.Region, b.Region)
		d, by := Know(0, 0, rtt)
		if a.Region == b.Region {
			d, by = 0, Tabled
		}
		return Link{RTT: d, By: by}
	}
}

// PriceWorth converts price to latency when routes are compared: one currency unit per GB counts as
// this much round-trip time, so a cent counts as 10 ms.
const PriceWorth = time.Second

// cost combines a round-trip time and a price into one score; lower is better.
func cost(rtt time.Duration, price float64) time.Duration {
	return rtt + time.Duration(price*float64(PriceWorth))
}

// MaxPrice is the highest valid price per GB. Higher prices would make route scores meaningless.
const MaxPrice = 1000.0

const (
	// marginFraction and minMargin are the relative and absolute amounts by which a route must beat
	// the current one.
	marginFraction = 0.10
	minMargin      = 2 * time.Millisecond
	// Hold is how long another route must be continuously better, by 10% and 2 ms, before NextRelay
	// switches to it.
	Hold = 20 * time.Second
)

// clearlyBetter reports whether a is better than b by the margin.
func clearlyBetter(a, b time.Duration) bool {
	return b-a >= max(minMargin, time.Duration(marginFraction*float64(b)))
}

func ms(d time.Duration) string { return fmt.Sprintf("%.1f ms", float64(d)/float64(time.Millisecond)) }

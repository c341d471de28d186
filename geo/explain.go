package geo

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// String describes the route, for example "hkg-1 in hkg, which forwards to fra-1: 190.0 ms
// (measured), 0.02 per GB".
func (w Way) String() string {
	var text strings.Builder
	fmt.Fprintf(&text, "%s in %s", w.To.Node, w.To.Region)
	switch w.Role {
	case NoRole:
		return "nobody"
	case NearReplica, FarReplica:
		text.WriteString(", a replica")
	case RegionRelay:
		text.WriteString(", the region's relay")
	case Detour:
		fmt.Fprintf(&text, ", which forwards to %s", w.Then.Node)
	}
	fmt.Fprintf(&text, ": %s (%s)", ms(w.RTT), w.By)
	if w.Price > 0 {
		text.WriteString(", " + money(w.Price) + " per GB")
	}
	return text.String()
}

func money(price float64) string { return strconv.FormatFloat(price, 'g', 4, 64) }

// Why explains why route w was not chosen, by comparing its latency and price with the route taken.
func (w Way) Why(taken Way) string {
	longer, extraPrice := w.RTT-taken.RTT, w.Price-taken.Price
	var reasons []string
	switch {
	case longer > 0:
		reasons = append(reasons, ms(longer)+" longer")
	case longer < 0:
		reasons = append(reasons, ms(-longer)+" shorter")
	}
	switch {
	case extraPrice > 0:
		reasons = append(reasons, fmt.Sprintf("%s per GB more expensive, which counts as %s", money(extraPrice), ms(cost(0, extraPrice))))
	case extraPrice < 0:
		reasons = append(reasons, fmt.Sprintf("%s per GB cheaper, which counts as %s", money(-extraPrice), ms(cost(0, -extraPrice))))
	}
	if w.cost() <= taken.cost() {
		reasons = append(reasons, fmt.Sprintf("not better by %.0f %% and %s", 100*marginFraction, ms(minMargin)))
	}
	if len(reasons) == 0 {
		return "equally good"
	}
	return strings.Join(reasons, ", ")
}

// Explain describes the decision for operators, one line each: the chosen route, the rejected
// routes with reasons, and any upcoming switch.
func (d Decision) Explain() []string {
	if d.Role == NoRole {
		return []string{"no upstream node: " + d.why}
	}
	text := []string{"follows " + d.Way.String()}
	if d.why != "" {
		text[0] += "; " + d.why
	}
	for _, w := range d.Others {
		text = append(text, fmt.Sprintf("not %v; %s", w, w.Why(d.Way)))
	}
	if !d.Since.IsZero() {
		text = append(text, fmt.Sprintf("%s is better; the node switches to it at %s if it is still better", d.Better.To.Node, d.Review().UTC().Format(time.TimeOnly)))
	}
	return text
}

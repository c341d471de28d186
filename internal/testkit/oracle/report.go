package oracle

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Finding is a promise that was broken, or about which the history does not
// say enough.
type Finding struct {
	Rule      Rule
	Undecided bool
	Text      string // names the room, the seqs and the ids
	// Proof is the part of the history that shows it: Check finds the same in
	// these records alone. It is empty where findings were only counted.
	Proof []Record
}

// String returns the finding in one line.
func (f Finding) String() string {
	if f.Undecided {
		return fmt.Sprintf("%v: undecided: %s", f.Rule, f.Text)
	}
	return fmt.Sprintf("%v: %s", f.Rule, f.Text)
}

// Report says what was found, each finding in a line, and below it the records
// that prove it, with the time since the first of them.
func Report(found []Finding) string {
	var b strings.Builder
	for _, f := range found {
		fmt.Fprintln(&b, f)
		began := int64(0)
		for _, r := range inTime(f.Proof) {
			at := ""
			if timed(r) {
				if began == 0 {
					began = r.when()
				}
				at = "+" + short(r.when()-began)
			}
			fmt.Fprintf(&b, "  %10s  %s\n", at, r.text())
		}
	}
	return b.String()
}

// inTime puts records in the order of their times; those without stay where
// they are.
func inTime(records []Record) []Record {
	records = slices.Clone(records)
	sorted := slices.DeleteFunc(slices.Clone(records), func(r Record) bool { return !timed(r) })
	slices.SortStableFunc(sorted, func(a, b Record) int { return cmp.Compare(a.when(), b.when()) })
	for i, r := range records {
		if timed(r) {
			records[i], sorted = sorted[0], sorted[1:]
		}
	}
	return records
}

// timed reports whether it is known when a record was made.
func timed(r Record) bool { return r.when() > 0 }

// short writes a time with four digits or a little more.
func short(ns int64) string {
	unit := int64(1)
	for ns/unit >= 10_000 {
		unit *= 10
	}
	return time.Duration(ns).Round(time.Duration(unit)).String()
}

func number(x float64) string { return strconv.FormatFloat(x, 'f', -1, 64) }

// in names a room with its app.
func in(app, room string) string { return strings.TrimPrefix(app+"/"+room, "/") }

// message names a message by what is known of it.
func message(user, id string, hash uint64) string {
	if hash > 0 {
		id += fmt.Sprintf(" (content %x)", hash)
	}
	if user != "" {
		id += " of " + user
	}
	return id
}

func (s Send) message() string { return message(s.User, s.ID, s.Hash) }
func (s Seen) message() string { return message(s.User, s.ID, s.Hash) }

func (s Send) when() int64    { return s.Call }
func (s Seen) when() int64    { return s.At }
func (f Follow) when() int64  { return f.Since }
func (r Read) when() int64    { return r.Call }
func (s State) when() int64   { return 0 }
func (m May) when() int64     { return 0 }
func (m Member) when() int64  { return m.Call }
func (w Whole) when() int64   { return w.From }
func (m Measure) when() int64 { return m.At }

// who names the sender, as far as known.
func (s Send) who() string {
	if s.Device == "" {
		return cmp.Or(s.User, "somebody")
	}
	return s.User + "/" + s.Device
}

func (s Send) text() string {
	text := fmt.Sprintf("%s sends %s to %s", s.who(), message("", s.ID, s.Hash), in(s.App, s.Room))
	if s.N > 0 {
		text += fmt.Sprintf(" as its send %d", s.N)
	}
	switch {
	case s.Outcome == Acked:
		text += fmt.Sprintf(": acked with seq %d", s.Seq)
	case s.Outcome == Unknown && s.Return == 0:
		return text + ": no answer"
	default:
		text += ": " + string(s.Outcome)
	}
	if s.Call > 0 && s.Return > 0 {
		return text + " after " + short(s.Return-s.Call)
	}
	return text
}

func (s Seen) text() string {
	return fmt.Sprintf("%s sees seq %d of %s: %s", s.Observer, s.Seq, in(s.App, s.Room), s.message())
}

func (f Follow) text() string {
	text := fmt.Sprintf("%s follows %s after seq %d", f.Observer, in(f.App, f.Room), f.After)
	if f.Until > 0 {
		text += " for " + short(f.Until-f.Since)
	}
	return text
}

func (r Read) text() string {
	text := fmt.Sprintf("%s reads %s", r.Observer, in(r.App, r.Room))
	if r.Complete {
		text += " from 1 to its end"
	}
	return fmt.Sprintf("%s: head %d after %s", text, r.Head, short(r.Return-r.Call))
}

func (s State) text() string {
	return fmt.Sprintf("%s has state %x of group %d at index %d", s.Node, s.Hash, s.Group, s.Applied)
}

func (m May) text() string {
	switch {
	case m.User != "":
		return fmt.Sprintf("%s is a device of %s in app %q", m.Observer, m.User, m.App)
	case len(m.Rooms) == 0:
		return fmt.Sprintf("%s may read app %q", m.Observer, m.App)
	}
	return fmt.Sprintf("%s may read of app %q: %s", m.Observer, m.App, strings.Join(m.Rooms, ", "))
}

func (m Member) text() string {
	text := "out of"
	if m.In {
		text = "in"
	}
	return fmt.Sprintf("%s is %s %s by seq %d after %s", m.User, text, in(m.App, m.Room), m.Seq, short(m.Return-m.Call))
}

func (w Whole) text() string {
	text := "all is whole for " + short(w.Until-w.From)
	if w.Ends > 0 {
		text += fmt.Sprintf("; sends end within %v", w.Ends)
	}
	if w.Reaches > 0 {
		text += fmt.Sprintf("; followers see what is acked within %v", w.Reaches)
	}
	return text
}

func (m Measure) text() string {
	if m.Idle {
		return fmt.Sprintf("%s of %s when idle: %s, may grow by %s", m.What, m.Who, number(m.Value), number(m.Limit))
	}
	return fmt.Sprintf("%s of %s: %s, limit %s", m.What, m.Who, number(m.Value), number(m.Limit))
}

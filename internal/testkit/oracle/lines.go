package oracle

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"unique"
)

// line is one record in JSON; one of its fields is set.
type line struct {
	Send    *Send    `json:"send,omitempty"`
	Seen    *Seen    `json:"seen,omitempty"`
	Follow  *Follow  `json:"follow,omitempty"`
	Read    *Read    `json:"read,omitempty"`
	State   *State   `json:"state,omitempty"`
	May     *May     `json:"may,omitempty"`
	Member  *Member  `json:"member,omitempty"`
	Whole   *Whole   `json:"whole,omitempty"`
	Measure *Measure `json:"measure,omitempty"`
}

// Encode writes a history, one record per line.
func (h *History) Encode(w io.Writer) error {
	out := bufio.NewWriter(w)
	enc := json.NewEncoder(out)
	put := func(l line) { _ = enc.Encode(l) } // out keeps the first error
	for _, x := range h.Sends {
		put(line{Send: &x})
	}
	for _, k := range h.names() {
		for _, v := range h.rooms[k].views {
			if v.After > 0 || v.Since > 0 {
				put(line{Follow: &v.Follow})
			}
		}
	}
	for x := range h.Seen() {
		put(line{Seen: &x})
	}
	for _, x := range h.Reads {
		put(line{Read: &x})
	}
	for _, x := range h.States {
		put(line{State: &x})
	}
	for _, x := range h.Mays {
		put(line{May: &x})
	}
	for _, x := range h.Members {
		put(line{Member: &x})
	}
	for _, x := range h.Wholes {
		put(line{Whole: &x})
	}
	for _, x := range h.Measures {
		put(line{Measure: &x})
	}
	return out.Flush()
}

// Decode adds the lines that Encode wrote to a history. The error names the
// record, 1 = the first, that it cannot read.
func (h *History) Decode(r io.Reader) error {
	dec := json.NewDecoder(bufio.NewReader(r))
	dec.DisallowUnknownFields()
	for n := 1; ; n++ {
		var l line
		err := dec.Decode(&l)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			err = h.addLine(l)
		}
		if err != nil {
			return fmt.Errorf("oracle: record %d: %w", n, err)
		}
	}
}

func (h *History) addLine(l line) error {
	if l.Send != nil {
		if o := l.Send.Outcome; o != Acked && o != Rejected && o != Unknown && o != Accepted {
			return fmt.Errorf("a send ends acked, rejected, unknown or accepted, not %q", o)
		}
		for _, name := range []*string{&l.Send.App, &l.Send.Room, &l.Send.User, &l.Send.Device} {
			*name = unique.Make(*name).Value() // a million sends have few of them
		}
	}
	var records []Record
	records = set(records, l.Send)
	records = set(records, l.Seen)
	records = set(records, l.Follow)
	records = set(records, l.Read)
	records = set(records, l.State)
	records = set(records, l.May)
	records = set(records, l.Member)
	records = set(records, l.Whole)
	records = set(records, l.Measure)
	if len(records) != 1 {
		return fmt.Errorf("%d records in one line", len(records))
	}
	h.Add(records[0])
	return nil
}

// set adds a record if there is one.
func set[R Record](records []Record, record *R) []Record {
	if record == nil {
		return records
	}
	return append(records, *record)
}

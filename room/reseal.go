package room

import "encoding/binary"

// Resealed returns the command that puts texts in the place of what a room has: of events that say
// the same as before, under other keys. It also returns how many of them it took: there is a limit,
// and the others are for the next one.
func Resealed(id ID, events []Event) (c Command, taken int) {
	var b []byte
	for _, e := range events {
		var shown []byte // what an inbox shows
		e.Detail.reword(func(text string) string {
			shown = appendString(shown, text)
			return text
		})
		before := len(b)
		b = appendString(appendString(binary.AppendUvarint(b, e.Seq), e.Content), string(shown))
		if len(b) > partBytes && taken > 0 {
			b = b[:before]
			break
		}
		taken++
	}
	return Command{ID: id, Kind: Reseal, Content: string(b)}, taken
}

// reseal carries out the above, but for events that have changed meanwhile. It acks with how many
// it has changed.
func (m *Machine) reseal(s Store, c *Command, room *cached) Result {
	if !room.here() {
		return Result{Refusal: refuse(CodeNotFound, "room %s not found in this group", c.ID.Room)}
	}
	changed := uint64(0)
	for rest := (scanner{rest: []byte(c.Content)}); len(rest.rest) > 0; {
		seq, content, shown := rest.number(), rest.text(), scanner{rest: []byte(rest.text())}
		e, ok := m.read(s, c.ID, seq)
		if rest.bad || !ok || e.Removed != "" || content != "" && !marked(content) {
			continue
		}
		is := e
		is.Content, is.Detail = content, e.Detail.reword(func(string) string { return shown.text() })
		was, now := e.command(c.ID), is.command(c.ID)
		if was.payload() == now.payload() {
			changed++
			s.Set(appendEventKey(nil, c.ID, seq), append([]byte{eventVersion}, m.cfg.Encode(&is)...))
		}
	}
	return Result{Ack: Ack{Seq: changed}}
}

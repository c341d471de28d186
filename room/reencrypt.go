package room

import "encoding/binary"

// Resealed returns a Reseal command that overwrites the texts of stored events with those of
// events, which must have the same content, re-encrypted. A command has a size limit: taken is the
// number of events that fit, and the rest need another call.
func Resealed(id ID, events []Event) (c Command, taken int) {
	var b []byte
	for _, e := range events {
		var shown []byte // the texts in Detail
		e.Detail.mapTexts(func(text string) string {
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

// reseal applies a Reseal, skipping events that have changed since they were read. Ack.Seq is the
// number of rewritten events.
func (m *Machine) reseal(s Store, c *Command, room *cached) Result {
	if !room.active() {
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
		is.Content, is.Detail = content, e.Detail.mapTexts(func(string) string { return shown.text() })
		was, now := e.command(c.ID), is.command(c.ID)
		if was.payload() == now.payload() {
			changed++
			s.Set(appendEventKey(nil, c.ID, seq), append([]byte{eventVersion}, m.cfg.Encode(&is)...))
		}
	}
	return Result{Ack: Ack{Seq: changed}}
}

package wire

import (
	"encoding/binary"
	"strconv"
	"sync"
)

// Texts makes JSON of what is said to clients. An event becomes a text once for all who follow
// its room: the newest ones are kept. The zero value is ready, and safe for concurrent use.
type Texts struct {
	mu          sync.Mutex
	now, before map[string]string // by the encoding of the event
	bytes       int               // of now
}

// textsKept is when the texts of now become those of before, whose place they take, in bytes.
const textsKept = 4 << 20

// Next appends the first of some frames, which are whole and not compressed, as JSON to dst. It
// returns the others too.
func (x *Texts) Next(dst, frames []byte) (text, others []byte, err error) {
	end := headerLen + int(binary.BigEndian.Uint32(frames[headerLen-4:]))
	payload, others := frames[headerLen:end], frames[end:]
	follow, events, ok := SplitEvents(payload)
	if !ok {
		f := new(Frame)
		if err := f.UnmarshalVT(payload); err != nil {
			return nil, nil, Errorf(CodeInternal, "cannot decode a frame for a client: %v", err)
		}
		return appendJSON(dst, f), others, nil
	}
	dst = strconv.AppendUint(append(dst, `{"events":{"follow":`...), follow, 10)
	for i, event := range events {
		between := ","
		if i == 0 {
			between = `,"events":[`
		}
		is, err := x.event(event)
		if err != nil {
			return nil, nil, err
		}
		dst = append(append(dst, between...), is...)
	}
	return append(dst, "]}}"...), others, nil
}

// event returns the text of an event. It is made with x locked: others want the same one.
func (x *Texts) event(encoded []byte) (string, error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if text, ok := x.now[string(encoded)]; ok {
		return text, nil
	}
	text, ok := x.before[string(encoded)]
	if !ok {
		e, err := DecodeEvent(encoded)
		if err != nil {
			return "", err
		}
		text = string(appendJSON(nil, e))
	}
	if x.bytes >= textsKept {
		x.before, x.now, x.bytes = x.now, nil, 0
	}
	if x.now == nil {
		x.now = make(map[string]string)
	}
	x.now[string(encoded)] = text
	x.bytes += len(encoded) + len(text)
	return text, nil
}

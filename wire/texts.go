package wire

import (
	"encoding/binary"
	"strconv"
	"sync"
)

// Texts converts binary frames to JSON for clients. It caches recent events, so that each is
// converted once for all subscribers of its room. The zero value is ready to use, and safe for
// concurrent use.
type Texts struct {
	mu                sync.Mutex
	current, previous map[string]string // two cache generations, keyed by the encoded event
	bytes             int               // size of current
}

// maxGenerationBytes is the size at which the current cache generation replaces the previous one.
const maxGenerationBytes = 4 << 20

// Next appends the JSON form of the first frame in frames to dst, and also returns the remaining
// frames. The frames must be complete and uncompressed.
func (x *Texts) Next(dst, frames []byte) (text, rest []byte, err error) {
	end := headerLen + int(binary.BigEndian.Uint32(frames[headerLen-4:]))
	payload, rest := frames[headerLen:end], frames[end:]
	follow, events, ok := SplitEvents(payload)
	if !ok {
		f := new(Frame)
		if err := f.UnmarshalVT(payload); err != nil {
			return nil, nil, Errorf(CodeInternal, "cannot decode a frame for a client: %v", err)
		}
		return appendJSON(dst, f), rest, nil
	}
	dst = strconv.AppendUint(append(dst, `{"events":{"follow":`...), follow, 10)
	for i, event := range events {
		separator := ","
		if i == 0 {
			separator = `,"events":[`
		}
		encoded, err := x.event(event)
		if err != nil {
			return nil, nil, err
		}
		dst = append(append(dst, separator...), encoded...)
	}
	return append(dst, "]}}"...), rest, nil
}

// event returns an event's JSON. It converts under the lock, because other subscribers need the
// same event.
func (x *Texts) event(encoded []byte) (string, error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if text, ok := x.current[string(encoded)]; ok {
		return text, nil
	}
	text, ok := x.previous[string(encoded)]
	if !ok {
		e, err := DecodeEvent(encoded)
		if err != nil {
			return "", err
		}
		text = string(appendJSON(nil, e))
	}
	if x.bytes >= maxGenerationBytes {
		x.previous, x.current, x.bytes = x.current, nil, 0
	}
	if x.current == nil {
		x.current = make(map[string]string)
	}
	x.current[string(encoded)] = text
	x.bytes += len(encoded) + len(text)
	return text, nil
}

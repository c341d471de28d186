package media

import "time"

const (
	// Audible is the lowest level that is forwarded, and Speech the lowest that counts as speaking.
	Audible, Speech = 127 - 65, 127 - 50
	// Hold is how long a source keeps its slot after its last audible packet.
	Hold = 400 * time.Millisecond

	// A source replaces another only if it is louder by a margin, in decibels. The margin is wider
	// for settleTime after a switch, so that similar voices do not take turns with every packet.
	margin, earlyMargin = 2, 6
	settleTime          = time.Second
)

// Picker keeps the loudest sources in a fixed number of slots. A source stays in its slot until it
// falls silent or a louder one needs it. A Picker is not safe for concurrent use.
type Picker struct{ slots []slot }

type slot struct {
	source         uint32
	level          uint8
	since, audible time.Time
}

// NewPicker returns a picker with n slots.
func NewPicker(n int) *Picker { return &Picker{slots: make([]slot, n)} }

// Admit takes the level of a voice packet, and returns the packet's slot, or false to drop it.
func (p *Picker) Admit(source uint32, level uint8, now time.Time) (int, bool) {
	weakest, needed := -1, 0
	for i := range p.slots {
		s := &p.slots[i]
		if s.source == source {
			s.level = level
			if level >= Audible {
				s.audible = now
			}
			return i, now.Sub(s.audible) <= Hold
		}
		if n := s.neededLevel(now); weakest < 0 || n < needed {
			weakest, needed = i, n
		}
	}
	if weakest < 0 || level < Audible || int(level) < needed {
		return 0, false
	}
	p.slots[weakest] = slot{source: source, level: level, since: now, audible: now}
	return weakest, true
}

// neededLevel returns the level at which another source takes the slot. An unused slot comes first,
// so that a speaker who pauses finds the same slot again.
func (s *slot) neededLevel(now time.Time) int {
	switch {
	case s.source == 0:
		return -1
	case now.Sub(s.audible) > Hold:
		return 0
	case now.Sub(s.since) < settleTime:
		return int(s.level) + earlyMargin
	}
	return int(s.level) + margin
}

// Remove frees a source's slot at once.
func (p *Picker) Remove(source uint32) {
	for i := range p.slots {
		if p.slots[i].source == source {
			p.slots[i] = slot{}
		}
	}
}

package starling

import (
	"maps"
	"slices"
	"time"

	"github.com/starling-im/starling/room"
)

// taleOf names a tale: a room that moves may be told of in two groups for a moment.
type taleOf struct {
	group uint32
	id    room.ID
}

// tale is a room that has had something to tell of late.
type tale struct {
	taleOf
	// more: there is something new. rest: what was there is not all told. These and the times are
	// for the teller; all else is for who tells.
	more, busy, rest bool
	told, notedAt    time.Time // when it was last told, and written how far
	pause            time.Duration
	all              uint64 // toldAll, when it was last told

	known bool // what follows was read
	// All inboxes but the late ones have what is up to upto. Where there are many, those up to page
	// have also what is up to reach.
	upto, reach, noted uint64
	page               string
	late               map[string]uint64 // who could not be reached, by what they have
	tries              int
	again              time.Time // when the late ones are tried again
}

// news are what a room tells at once.
type news struct {
	all, late []room.Command // to those who are as far as all, and to others
	upto      uint64         // what all are told
	page      string
	head      uint64
}

// due reports whether it is time for a room to tell, or to write how far it has.
func (is *tale) due(now time.Time) bool {
	return !is.busy && (is.more && now.Sub(is.told) >= is.pause || len(is.late) > 0 && now.After(is.again) || now.Sub(is.notedAt) >= notedEvery)
}

// tellLate returns what the late ones are to hear. Those who are about as far are told together, and
// the others by themselves: who stays away for long must not keep them where it is itself.
func (is *tale) tellLate(r room.Reader, decode decoder, old int64) (news []room.Command) {
	for left := maps.Clone(is.late); len(left) > 0; {
		after := slices.Min(slices.Collect(maps.Values(left)))
		some, upto, _ := room.Tell(r, decode, is.id, room.Telling{After: after, Late: left, Old: old})
		news = append(news, some...)
		maps.DeleteFunc(left, func(_ string, has uint64) bool { return has == after || has < upto })
	}
	return news
}

// brought takes who was told, but for those that were missed.
func (is *tale) brought(n news, missed map[string]bool) {
	tried := len(n.late) > 0 || len(is.late) == 0
	if len(n.late) > 0 {
		is.tries++
	}
	for _, c := range n.late {
		if !missed[c.User] {
			is.late[c.User] = c.Detail.Conversation.Head
			is.tries = 0
		}
	}
	for _, c := range n.all {
		if missed[c.User] {
			if is.late == nil {
				is.late = map[string]uint64{}
			}
			is.late[c.User] = is.upto
		}
	}
	if is.upto < n.head {
		if is.page == "" {
			is.reach = n.upto
		}
		if is.page = n.page; is.page == "" {
			is.upto = is.reach
		}
	}
	for user, upto := range is.late {
		if upto >= is.reach {
			delete(is.late, user)
		}
	}
	if tried {
		is.again = time.Now().Add(min(lateAgain, toldEvery<<min(is.tries, 10)))
	}
	is.rest = is.page != "" || is.upto < n.head
	is.pause = toldEvery
	if is.page == "" {
		is.pause = max(toldEvery, time.Duration(len(n.all))*time.Second/inboxesPerSecond)
	}
}

// toldAll returns up to which event all inboxes have all.
func (is *tale) toldAll() uint64 {
	upto := is.upto
	for _, has := range is.late {
		upto = min(upto, has)
	}
	return upto
}

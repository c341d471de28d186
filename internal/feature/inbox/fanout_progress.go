package inbox

import (
	"maps"
	"slices"
	"time"

	"github.com/starling-im/starling/internal/core/consumers/consumer"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/room"
)

// fanoutProgress is how far the inboxes of a room's members are.
type fanoutProgress struct {
	// All inboxes except the lagging ones have the events up to seq. A large room is updated in
	// pages of members: those up to page also have the events up to target.
	seq, target uint64
	page        string

	lagging map[string]uint64 // users whose inbox was not reached, with the seq that it has
	retries int               // consecutive retries that reached none of them
	retryAt time.Time
}

// fanoutRound is the updates that a room sends at once.
type fanoutRound struct {
	updates []room.Command // for inboxes that are not lagging
	retries []room.Command // for lagging ones
	seq     uint64         // the last event that updates cover
	page    string         // where the next page of members starts, "" after the last
	head    uint64
	derived bool // as in room.Telling
	prompt  bool // ordinary messages cause no updates
}

// isFull reports whether a round has at least a page of updates and leaves events for the next, as
// after the addition of many members.
func (r *fanoutRound) isFull() bool { return r.seq < r.head && len(r.updates) >= audiencePage }

// skipTo starts at seq if the stored record is ahead of the progress in memory.
func (p *fanoutProgress) skipTo(seq uint64) {
	if seq > p.seq {
		*p = fanoutProgress{seq: seq, target: seq}
	}
}

// nextRound returns the updates that are due. It sets the fields After, From and Late of how.
func (p *fanoutProgress) nextRound(r room.Reader, decode replica.Decoder, id room.ID, head uint64, how room.Telling) fanoutRound {
	round := fanoutRound{head: head, derived: how.Derived}
	if p.seq < head {
		how.After, how.From = p.seq, p.page
		round.updates, round.seq, round.page = room.Tell(r, decode, id, how)
		round.updates = slices.DeleteFunc(round.updates, func(c room.Command) bool { _, ok := p.lagging[c.User]; return ok })
	}
	if time.Now().Before(p.retryAt) {
		return round
	}
	// Lagging inboxes that are about equally far are updated together and the others separately, so
	// that one that stays unreachable does not hold the rest at its own position.
	for left := maps.Clone(p.lagging); len(left) > 0; {
		after := slices.Min(slices.Collect(maps.Values(left)))
		how.After, how.From, how.Late, how.Upto = after, "", left, 0
		updates, upto, _ := room.Tell(r, decode, id, how)
		round.retries = append(round.retries, updates...)
		maps.DeleteFunc(left, func(_ string, has uint64) bool { return has == after || has < upto })
	}
	return round
}

// finishRound records that a round has reached all its users except the missed ones.
func (p *fanoutProgress) finishRound(round fanoutRound, missed map[string]bool) consumer.Result {
	retried := len(round.retries) > 0 || len(p.lagging) == 0
	if len(round.retries) > 0 {
		p.retries++
	}
	for _, c := range round.retries {
		if !missed[c.User] {
			p.lagging[c.User] = headOf(c)
			p.retries = 0
		}
	}
	for _, c := range round.updates {
		if missed[c.User] {
			if p.lagging == nil {
				p.lagging = map[string]uint64{}
			}
			p.lagging[c.User] = p.seq
		}
	}
	if p.seq < round.head {
		if p.page == "" {
			p.target = round.seq
		}
		if p.page = round.page; p.page == "" {
			p.seq = p.target
		}
	}
	maps.DeleteFunc(p.lagging, func(_ string, has uint64) bool { return has >= p.target })
	if retried {
		p.retryAt = time.Now().Add(min(maxFanoutRetryDelay, fanoutInterval<<min(p.retries, 10)))
	}
	return p.result(round)
}

// headOf returns the last event of the room that an update covers.
func headOf(update room.Command) uint64 {
	if t := update.Detail.ThreadState; t != nil {
		return t.Head
	}
	return update.Detail.Conversation.Head
}

// result tells the runner how far all inboxes are and when the next round is due.
func (p *fanoutProgress) result(round fanoutRound) consumer.Result {
	result := consumer.Result{Delivered: p.seq, More: p.page != "" || p.seq < round.head, Pause: fanoutInterval}
	for _, has := range p.lagging {
		result.Delivered, result.RetryAt = min(result.Delivered, has), p.retryAt
	}
	switch {
	case result.More && len(round.updates)+len(round.retries) == 0:
		result.Pause = 0 // these events concerned nobody
	case round.derived && (p.page != "" || round.isFull()):
		result.Pause = pagePause
	case round.prompt:
		share := time.Duration(len(round.updates)) * time.Second / inboxesPerSecond
		result.Pause, result.Punctual = min(maxDerivedPause, max(minDerivedPause, share)), true
	case round.derived: // only those who must be notified get an update, and they must not wait long
		result.Pause = min(maxDerivedPause, max(fanoutInterval, time.Duration(len(round.updates))*time.Second/inboxesPerSecond))
	case p.page == "":
		result.Pause = max(fanoutInterval, time.Duration(len(round.updates))*time.Second/inboxesPerSecond)
	}
	return result
}

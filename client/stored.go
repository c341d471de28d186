package client

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/starling-im/starling/wire"
)

// storedOutbox names a client's entries in its Storage. A key is the prefix and a number that grows
// with each send. A value is the encoded Publish or Create frame.
type storedOutbox struct {
	prefix string // identifies the app and the user
	last   atomic.Uint64
}

// restore queues the sends that an earlier client of the user has left in the Storage.
func (c *Client) restore() error {
	if c.cfg.Storage == nil {
		return nil
	}
	c.mu.Lock()
	owner := sha256.Sum256(fmt.Appendf(nil, "%q%q", c.welcome.GetApp(), c.welcome.GetUser()))
	c.mu.Unlock()
	c.stored.prefix = fmt.Sprintf("%x-", owner[:16])
	values, err := c.cfg.Storage.List(c.stored.prefix)
	if err != nil {
		return fmt.Errorf("client: cannot read the stored outbox: %w", err)
	}
	for _, key := range slices.Sorted(maps.Keys(values)) {
		number, err := strconv.ParseUint(strings.TrimPrefix(key, c.stored.prefix), 10, 63)
		if err == nil {
			c.stored.last.Store(number)
			err = c.resend(key, values[key])
		}
		if err != nil {
			c.cfg.Log.Warn("skipping an unreadable message in the stored outbox", "key", key, "err", err)
		}
	}
	return nil
}

func (c *Client) resend(key string, value []byte) error {
	stored := new(wire.Frame)
	if err := stored.UnmarshalVT(value); err != nil {
		return err
	}
	publish, create := stored.GetPublish(), stored.GetCreate()
	if publish == nil && create == nil {
		return fmt.Errorf("unexpected frame %T", stored.Body)
	}
	room := cmp.Or(publish.GetRoom(), create.GetRoom())
	s := &send{id: cmp.Or(publish.GetClientMsgId(), create.GetClientMsgId()), maybeApplied: true}
	s.frame = func(attempt uint32) *wire.Frame { // called under the outbox's lock, and encoded at once
		if publish != nil {
			publish.Attempt = attempt
		} else {
			create.Attempt = attempt
		}
		return stored
	}
	// Restored sends count toward Config.InFlight, but Dial does not wait if there are more.
	counted := false
	select {
	case c.slots <- struct{}{}:
		counted = true
	default:
	}
	s.done = func(ack Ack, err error) {
		if counted {
			<-c.slots
		}
		if c.cfg.OnRestored != nil {
			c.cfg.OnRestored(room, ack, err)
		}
	}
	c.deleteWhenDone(key, s)
	c.out.add(context.Background(), room, s)
	return nil
}

// store writes a new send to the Storage, if there is one.
func (c *Client) store(s *send) error {
	if c.cfg.Storage == nil {
		return nil
	}
	frame := s.frame(0)
	if frame.GetPublish().GetDetail().GetStream().GetState() == wire.StreamState_STREAM_STATE_OPEN {
		return nil // after a restart, nobody would write its text
	}
	// Close waits for the write. Afterwards the next client may use the same keys.
	c.mu.Lock()
	ended := cmp.Or(c.end, context.Cause(c.ctx))
	if ended == nil {
		c.work.Add(1)
		defer c.work.Done()
	}
	c.mu.Unlock()
	if ended != nil {
		return s.givenUp(ended)
	}
	key := fmt.Sprintf("%s%020d", c.stored.prefix, c.stored.last.Add(1))
	value, err := frame.MarshalVT()
	if err == nil {
		err = c.cfg.Storage.Put(key, value)
	}
	if err == nil {
		c.deleteWhenDone(key, s)
		return nil
	}
	err = fmt.Errorf("cannot store the message: %w", err)
	// Put may have failed after it wrote the value, which the next client would send.
	if c.cfg.Storage.Delete(key) != nil {
		return &Unknown{s.id, err}
	}
	return &Rejected{s.id, wire.Errorf(wire.CodeUnavailable, "%v", err)}
}

// deleteWhenDone removes a send from the Storage before its outcome is reported, unless it was given
// up because the client ended. A send that stays may still take effect, so it is never *Rejected.
func (c *Client) deleteWhenDone(key string, s *send) {
	done := s.done
	s.done = func(ack Ack, err error) {
		if err != nil && c.ctx.Err() != nil {
			done(ack, &Unknown{s.id, context.Cause(c.ctx)})
			return
		}
		if failed := c.cfg.Storage.Delete(key); failed != nil {
			c.cfg.Log.Warn("cannot delete a message from the stored outbox", "key", key, "err", failed)
			if err != nil {
				err = &Unknown{s.id, fmt.Errorf("%v, but it is still stored: %w", err, failed)}
			}
		}
		done(ack, err)
	}
}

package channels

import (
	"context"
	"crypto/sha256"
	"fmt"
	"strconv"
	"time"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// lockUser is the system user whose inbox has an app's locks. Names share room.MaxNameLocks records, so
	// those say nothing about a name, and one that is never released leaves nothing to clean up.
	lockUser = "starling/channels"
	// lockLife is when a lock ends whose node has died, or has not learned the outcome of its command. A
	// command that commits even later than this can make a duplicate.
	lockLife = time.Minute
)

// LockRoom is the room that has an app's locks.
var LockRoom = room.InboxID(lockUser)

// A nameLock is a version of a record, whose value is the time of its writing and its holder.
type nameLock struct {
	app, record string
	seq         uint64
}

// lockName waits for the lock on a name, and takes it for a command. A retry takes over from its first attempt.
func (s *Service) lockName(ctx context.Context, c *room.Command, digest string) (*nameLock, error) {
	if s.cfg.Router.RoomCutOff(room.ID{App: c.ID.App, Room: LockRoom}) {
		return nil, errCutOff
	}
	lock := &nameLock{app: c.ID.App, record: strconv.Itoa(int(sha256.Sum256([]byte(digest))[0]) % room.MaxNameLocks)}
	holder := fmt.Sprintf("%.16x", sha256.Sum256([]byte(c.ID.Room+"\x00"+c.User+"\x00"+c.ClientMsgID)))
	errBusy := wire.Errorf(wire.CodeUnavailable, "another channel is being named").After(retries.Delay)
	err := retries.Do(ctx, func() error {
		records, err := s.cfg.Router.Records(ctx, lock.app, lockUser, room.RecordNameLocks, lock.record, true)
		if err != nil {
			return err
		}
		now, version := s.cfg.Cluster.Now(), uint64(0)
		if len(records) > 0 {
			if heldByOther(records[0].Content, holder, now) {
				return errBusy
			}
			version = records[0].Seq
		}
		ack, err := s.cfg.Router.SendWait(ctx, lock.put(fmt.Sprint(now.UnixMilli(), " ", holder), version))
		if wire.Code(err) == wire.CodeConflict {
			return errBusy
		}
		lock.seq = ack.GetSeq()
		return err
	})
	if err != nil {
		return nil, err
	}
	return lock, nil
}

// heldByOther also takes a lock from the far future for ended, which a wrong clock would leave behind.
func heldByOther(value, self string, now time.Time) bool {
	var since int64
	var holder string
	_, err := fmt.Sscan(value, &since, &holder)
	return err == nil && holder != self && now.Sub(time.UnixMilli(since)).Abs() < lockLife
}

func (l *nameLock) put(value string, version uint64) room.Command {
	return room.PutRecord(l.app, lockUser, room.RecordNameLocks, l.record, value).IfVersion(version)
}

// unlock releases the command's lock, unless the command may still take effect.
func (n *naming) unlock(outcome error) {
	if n.lock == nil {
		return
	}
	if outcome != nil && wire.AsError(outcome).Unknown() && wire.AsError(outcome).Reason != wire.ReasonNameUnchecked {
		return
	}
	n.cfg.Tasks.Go(func() {
		ctx, cancel := context.WithTimeout(n.cfg.Tasks.Context(), namingTimeout)
		defer cancel()
		_ = retries.Do(ctx, func() error { // otherwise it ends after lockLife
			_, err := n.cfg.Router.SendWait(ctx, n.lock.put("", n.lock.seq))
			return err
		})
	})
}

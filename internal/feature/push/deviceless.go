package push

import (
	"hash/maphash"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
)

// maxDeviceless limits the users of whom a node remembers whether they have a device.
const maxDeviceless = 1 << 20

// deviceless remembers which local inboxes have no device, so that their users cost push nothing.
type deviceless struct {
	mu        sync.Mutex
	inboxes   map[uint64]bool   // true = it has none
	changes   uint64            // counts the events that may have added a device
	version   uint64            // as in peerop.AlertProgress; it is random, so that nodes differ
	gains     []gain            // the last steps of version
	announced map[uint32]uint64 // by group, the last term with an announcement in this series
}

var devicelessSeed = maphash.MakeSeed()

func hashInbox(group uint32, app, user string) uint64 {
	return maphash.Comparable(devicelessSeed, [2]string{app, user}) + uint64(group)
}

// findDevices sorts the users of a local group as peerop.AlertProgress describes.
func (s *Service) findDevices(group uint32, app string, users []string) (peerop.AlertProgress, error) {
	found, unknown, changes := s.deviceless.lookup(group, app, users)
	if len(unknown) == 0 {
		return found, nil
	}
	err := s.cfg.Replicas.Read(group, func(r consensus.Reader) {
		for _, user := range unknown {
			inbox := inboxOf(app, user)
			if _, here := room.Load(r, inbox); !here {
				found.Absent = append(found.Absent, user)
				continue
			}
			none := lacksDevice(r, inbox)
			if !none {
				found.WithDevice = append(found.WithDevice, user)
			}
			if !s.deviceless.add(changes, hashInbox(group, app, user), none) {
				found.Version = 0
			}
		}
	})
	return found, err
}

func lacksDevice(r room.Reader, inbox room.ID) bool {
	return room.RecordsVersion(r, inbox, room.RecordDevices) == 0 || len(room.Records(r, replica.DecodeEvent, inbox, room.RecordDevices, "", 1)) == 0
}

// mayHaveDevice does no I/O. If it does not know, it finds out for the next call.
func (s *Service) mayHaveDevice(inbox room.ID) bool {
	group := s.cfg.Router.LikelyGroup(inbox)
	if !s.cfg.Replicas.Has(group) {
		return true
	}
	found, unknown, _ := s.deviceless.lookup(group, inbox.App, []string{ownerOf(inbox)})
	if len(unknown) > 0 {
		s.cfg.Tasks.Go(func() { _, _ = s.findDevices(group, inbox.App, unknown) }) // the next call tries again
	}
	return len(found.WithDevice)+len(unknown) > 0
}

// start begins a new series of versions if there is none, or the memory is full. d.mu is held.
func (d *deviceless) start() {
	if d.inboxes == nil || len(d.inboxes) >= maxDeviceless {
		d.inboxes, d.version, d.gains = map[uint64]bool{}, 1+rand.Uint64N(1<<52), nil
		d.announced = map[uint32]uint64{}
	}
}

func (d *deviceless) lookup(group uint32, app string, users []string) (found peerop.AlertProgress, unknown []string, changes uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.start()
	for _, user := range users {
		if none, known := d.inboxes[hashInbox(group, app, user)]; !known {
			unknown = append(unknown, user)
		} else if !none {
			found.WithDevice = append(found.WithDevice, user)
		}
	}
	found.Version = d.version
	return found, unknown, d.changes
}

// add stores what was read after lookup returned changes. It returns false if that may be outdated.
func (d *deviceless) add(changes, inbox uint64, none bool) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if changes == d.changes {
		d.inboxes[inbox] = none
	}
	return changes == d.changes
}

// changed forgets what is known of an inbox, and reports whether it was without a device.
func (d *deviceless) changed(group uint32, id room.ID) (gained bool) {
	inbox := hashInbox(group, id.App, ownerOf(id))
	d.mu.Lock()
	defer d.mu.Unlock()
	if gained = d.inboxes[inbox]; gained {
		d.version++
		d.gains = append(d.gains[max(0, len(d.gains)+1-maxGains):], gain{appGroup{id.App, group}, ownerOf(id), time.Now()})
	}
	d.changes++
	delete(d.inboxes, inbox)
	return gained
}

func (d *deviceless) reset() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.changes, d.inboxes = d.changes+1, nil
}

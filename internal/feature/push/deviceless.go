package push

import (
	"hash/maphash"
	"strings"
	"sync"

	"github.com/starling-im/starling/room"
)

// maxDeviceless limits the users whom a node remembers as having no device.
const maxDeviceless = 1 << 20

// deviceless remembers the local inboxes that have no device, so that their users cost a message no
// read. The zero value is ready to use.
type deviceless struct {
	mu      sync.Mutex
	inboxes map[uint64]struct{}
	version uint64 // counts the changes that may have added a device
}

var devicelessSeed = maphash.MakeSeed()

func hashInbox(group uint32, app, user string) uint64 {
	return maphash.Comparable(devicelessSeed, [2]string{app, user}) + uint64(group)
}

// others returns the users who may have a device.
func (d *deviceless) others(group uint32, app string, users []string) (others []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, user := range users {
		if _, known := d.inboxes[hashInbox(group, app, user)]; !known {
			others = append(others, user)
		}
	}
	return others
}

// begin returns the version for add. It must precede the read of the replica.
func (d *deviceless) begin() uint64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.version
}

func (d *deviceless) add(version uint64, group uint32, app, user string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.inboxes == nil || len(d.inboxes) >= maxDeviceless {
		d.inboxes = map[uint64]struct{}{}
	}
	if version == d.version {
		d.inboxes[hashInbox(group, app, user)] = struct{}{}
	}
}

// changed notes that a room has a new record, or has moved.
func (d *deviceless) changed(group uint32, id room.ID) {
	if user, isInbox := strings.CutPrefix(id.Room, room.InboxID("")); isInbox {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.version++
		delete(d.inboxes, hashInbox(group, id.App, user))
	}
}

func (d *deviceless) reset() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.version, d.inboxes = d.version+1, nil
}

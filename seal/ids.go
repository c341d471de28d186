package seal

import "time"

// KeyIDs returns the IDs of an app's keys that are or were in use at now, the oldest first.
// IDs are not secret: each encrypted text names its key.
func (r *Ring) KeyIDs(app string, now time.Time) (ids []string) {
	if r == nil {
		return nil
	}
	keys := r.apps[app]
	for _, k := range keys[:newest(keys, now)+1] {
		ids = append(ids, k.id)
	}
	return ids
}

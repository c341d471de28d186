package files

import (
	"maps"
	"time"
)

// abandonedAge is how long parts without a record are kept after the last write to their folder.
const abandonedAge = UploadLife + time.Hour

// noteWrite records a write to a folder of parts by this node's clock. The store's own times may be
// far behind, as on a file server with a wrong clock, and would make a new upload look abandoned.
func (f *Files) noteWrite(folder string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.written == nil {
		f.written = map[string]time.Time{}
	}
	f.written[folder] = f.cfg.Now()
}

// recentWrites returns the times of noteWrite. It forgets old ones, and those of folders with a record.
func (f *Files) recentWrites(recorded map[string]bool) map[string]time.Time {
	f.mu.Lock()
	defer f.mu.Unlock()
	recent, now := map[string]time.Time{}, f.cfg.Earliest()
	maps.DeleteFunc(f.written, func(folder string, at time.Time) bool { return recorded[folder] || now.Sub(at) > abandonedAge })
	maps.Copy(recent, f.written)
	return recent
}

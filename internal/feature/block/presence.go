package block

import (
	"context"
	"slices"
	"sync"

	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// maxConcurrentWatchers limits the watchers of one user whose rooms are read at once.
const maxConcurrentWatchers = 16

// MaySee returns for each watcher whether they may see a user's presence. It omits the watchers
// for whom an inbox was unavailable. It is relay.SignalsConfig.MaySee.
func (s *Service) MaySee(about relay.Subject, seen *wire.Seen, watchers []string) map[string]bool {
	ctx, cancel := context.WithTimeout(s.cfg.Tasks.Context(), checkTimeout)
	defer cancel()
	blocked := make([]bool, len(watchers))
	if seen.BlocksVersion != 0 {
		var err error
		if blocked, err = s.blocked(ctx, about.App, about.User, seen.BlocksVersion, watchers); err != nil {
			s.cfg.Log.Debug("cannot read a block list", "app", about.App, "user", about.User, "err", err)
			return nil
		}
	}
	results := make(map[string]bool, len(watchers))
	var undecided []string
	for i, watcher := range watchers {
		if blocked[i] || !seen.RoomsOnly {
			results[watcher] = !blocked[i]
		} else {
			undecided = append(undecided, watcher)
		}
	}
	if len(undecided) > 0 {
		s.checkSharedRooms(about, undecided, results)
	}
	return results
}

// checkSharedRooms adds to results whether each watcher shares a room with the user. A direct
// conversation counts only once the user has opened it, or any stranger could start one.
func (s *Service) checkSharedRooms(about relay.Subject, watchers []string, results map[string]bool) {
	own, err := s.memberRooms(about.App, about.User)
	if err != nil {
		return
	}
	isOwn := func(hash uint64) bool {
		_, found := slices.BinarySearch(own.Rooms, hash)
		return found
	}
	var mu sync.Mutex
	var reads sync.WaitGroup
	slots := make(chan struct{}, maxConcurrentWatchers)
	for _, watcher := range watchers {
		slots <- struct{}{}
		reads.Go(func() {
			defer func() { <-slots }()
			if theirs, err := s.memberRooms(about.App, watcher); err == nil {
				shared := slices.ContainsFunc(theirs.Rooms, isOwn) || slices.ContainsFunc(theirs.Unopened, isOwn)
				mu.Lock()
				defer mu.Unlock()
				results[watcher] = shared
			}
		})
	}
	reads.Wait()
}

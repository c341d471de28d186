package confine

import (
	"context"
	"crypto/rand"
	"maps"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
)

const (
	// jobInterval is the time between two searches for jobs.
	jobInterval = time.Second
	// jobRetryDelay follows a pass that has moved no room, for example because a group is cut off.
	jobRetryDelay = 15 * time.Second
	// stepTimeout limits the moves of one page of rooms.
	stepTimeout = 30 * time.Second
	// maxPassFailures is the number of rooms that may fail to move before a pass gives their group up.
	maxPassFailures = 1000
)

// A job is the order to move an app's misplaced rooms.
type job struct {
	app, token string
	local      bool // it is in Service.localJobs
}

func (s *Service) startJob(ctx context.Context, by relay.Peer, app string) error {
	token := rand.Text()
	if !s.Directory.AwaitLevel(ctx, directory.LevelRelease08) {
		s.localJobs.Store(app, token)
		return nil
	}
	settings := directory.AppSettings{App: app, Settings: directory.Settings{Confining: token}}
	err := s.Directory.Change(ctx, token, by.User, directory.Change{SetApp: settings})
	if err != nil { // the rules have changed already, and the caller may never retry
		s.localJobs.Store(app, token)
	}
	return err
}

// Run carries out jobs until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	retryAt := map[job]time.Time{}
	for backoff.Sleep(ctx, jobInterval); ctx.Err() == nil; backoff.Sleep(ctx, jobInterval) {
		maps.DeleteFunc(retryAt, func(_ job, at time.Time) bool { return time.Now().After(at) })
		for _, j := range s.jobs() {
			if _, waits := retryAt[j]; !waits && !s.runPass(ctx, j) {
				retryAt[j] = time.Now().Add(jobRetryDelay)
			}
		}
	}
	return nil
}

// jobs returns the jobs of this node. They wait while an operator has asked for rooms to stay in place.
func (s *Service) jobs() (jobs []job) {
	state := s.Cluster.State()
	if state.Paused() {
		return nil
	}
	s.localJobs.Range(func(app, token any) bool {
		jobs = append(jobs, job{app.(string), token.(string), true})
		return true
	})
	if s.Replicas.Host().Leader(0) != s.Cluster.Node {
		return jobs
	}
	for _, app := range state.Apps() {
		if app.Confining != "" {
			jobs = append(jobs, job{app: app.Name, token: app.Confining})
		}
	}
	return jobs
}

// runPass moves the misplaced rooms that it can, or ends the job if there are none. It reports progress.
func (s *Service) runPass(ctx context.Context, j job) (progressed bool) {
	var groups []uint32
	if _, exists := s.Cluster.State().App(j.app); exists {
		groups = s.groupsToClear(ctx, j.app)
	}
	if len(groups) == 0 {
		return s.endJob(ctx, j) == nil
	}
	for _, group := range groups {
		moved, problem := s.clearGroup(ctx, j.app, group)
		if problem != "" && ctx.Err() == nil {
			s.Log.Warn("cannot move all rooms that break a residency rule; retrying later",
				"app", j.app, "group", group, "err", problem)
		}
		progressed = progressed || moved > 0
	}
	return progressed
}

// groupsToClear returns the groups that have, or may have, misplaced rooms that this node can move.
func (s *Service) groupsToClear(ctx context.Context, app string) (groups []uint32) {
	for _, g := range survey(ctx, s.Cluster, s.Registry, peerop.CountMisplacedArgs{App: app})[0].groups {
		if g.Unchecked != onlyAtSite {
			groups = append(groups, g.Group)
		}
	}
	return groups
}

// clearGroup goes through a group once. It returns the number of moved rooms, and the last failure.
func (s *Service) clearGroup(ctx context.Context, app string, group uint32) (moved int, problem string) {
	request := admin.ConfineRoomsArgs{App: app, Group: group}
	for failed := 0; failed < maxPassFailures && !s.Cluster.State().Paused(); {
		step, cancel := context.WithTimeout(ctx, stepTimeout)
		progress, err := s.confineRooms(step, relay.Peer{}, request)
		cancel()
		if err != nil {
			return moved, err.Error()
		}
		moved += progress.Moved
		failed += progress.Failed
		if progress.Error != "" {
			problem = progress.Error
		}
		// A room that is still moving must not hold up other jobs. The next pass joins its move.
		if progress.Done || progress.After == request.After {
			break
		}
		request.After = progress.After
	}
	return moved, problem
}

// endJob leaves a job in place that a later change of rules has started.
func (s *Service) endJob(ctx context.Context, j job) error {
	if j.local {
		s.localJobs.CompareAndDelete(j.app, j.token)
		return nil
	}
	app, _ := s.Cluster.State().App(j.app)
	if app.Confining != j.token {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	was := app.Digest()
	app.Confining = ""
	change := directory.Change{ReplaceApp: directory.AppReplacement{App: app, Was: was}}
	return s.Directory.Change(ctx, rand.Text(), directory.SystemApp, change)
}

package function

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/feature/function/cron"
	"github.com/starling-im/starling/internal/feature/function/deploy"
	"github.com/starling-im/starling/room"
)

const (
	// scheduleInterval is how often schedules are checked. It divides a minute, so ticks are on time.
	scheduleInterval = 5 * time.Second
	// maxTickDelay is how late a tick may still run. Of several missed ticks only the last one does.
	maxTickDelay = time.Hour
	// maxTicks limits the ticks that run at once on a node, and maxTicksPerApp those of one app.
	maxTicks, maxTicksPerApp = 256, 32
)

// timer is a node's progress on one schedule.
type timer struct {
	app       string
	schedule  cron.Schedule
	due, next time.Time // the last due time that has come, and the one after it

	running atomic.Bool
	done    atomic.Int64 // the last due time that is known to be handled, in Unix milliseconds
}

type timerKey struct {
	app, function string
	admin.FunctionSchedule
}

// tick is the input of onSchedule.
type tick struct {
	Time     string `json:"time"` // the due time
	TS       int64  `json:"ts_ms"`
	Cron     string `json:"cron"`
	Timezone string `json:"timezone"`
	Room     string `json:"room"`
}

// runSchedules starts the due ticks of the rooms that this node leads, until ctx ends.
func (s *Service) runSchedules(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	for timers := map[timerKey]*timer{}; ; {
		now := s.cfg.Cluster.Now()
		if backoff.Sleep(ctx, now.Truncate(scheduleInterval).Add(scheduleInterval).Sub(now)); ctx.Err() != nil {
			return
		}
		if _, confirmed := s.cfg.Cluster.Clock.Confirmed(); confirmed {
			timers = s.startTicks(ctx, timers, &running)
		}
	}
}

// startTicks checks all schedules once, and returns their timers.
func (s *Service) startTicks(ctx context.Context, old map[timerKey]*timer, running *sync.WaitGroup) map[timerKey]*timer {
	timers, now := map[timerKey]*timer{}, s.cfg.Cluster.Now()
	total, perApp := 0, map[string]int{}
	for _, t := range old {
		if t.running.Load() {
			total++
			perApp[t.app]++
		}
	}
	dir := s.cfg.Cluster.State()
	for _, app := range dir.Apps() {
		for _, f := range s.cfg.Deployed.Functions(app.Name) {
			for _, spec := range f.Schedules {
				key := timerKey{app.Name, f.Key(), spec}
				t := old[key]
				if t == nil {
					t = newTimer(app.Name, spec, now)
				}
				timers[key] = t
				busy := total >= maxTicks || perApp[app.Name] >= maxTicksPerApp
				if !t.isDue(now) || dir.HoldsWork(app.Name) || busy {
					continue
				}
				r, leads := s.leadsRoom(room.ID{App: app.Name, Room: spec.Room})
				if due := t.due; leads && t.running.CompareAndSwap(false, true) {
					total++
					perApp[app.Name]++
					running.Go(func() {
						defer t.running.Store(false)
						if s.runTick(ctx, r, f, spec, due) == nil {
							t.done.Store(due.UnixMilli())
						}
					})
				}
			}
		}
	}
	return timers
}

func newTimer(app string, spec admin.FunctionSchedule, now time.Time) *timer {
	schedule, _ := cron.Parse(spec.Cron, spec.Timezone) // it was checked at deployment; else it is never due
	return &timer{app: app, schedule: schedule, next: schedule.Next(now.Add(-maxTickDelay))}
}

// isDue advances the timer, and reports whether its last due time may still have to run.
func (t *timer) isDue(now time.Time) bool {
	if earliest := now.Add(-maxTickDelay); !t.next.IsZero() && t.next.Before(earliest) { // the clock has jumped
		t.next = t.schedule.Next(earliest)
	}
	for !t.next.IsZero() && !t.next.After(now) {
		t.due, t.next = t.next, t.schedule.Next(t.next)
	}
	return now.Sub(t.due) <= maxTickDelay && t.due.UnixMilli() > t.done.Load()
}

// leadsRoom returns a room if this node leads the group that has it, or that would create it.
func (s *Service) leadsRoom(id room.ID) (ledRoom, bool) {
	loc, known := s.cfg.Router.Cached(id)
	var unborn ledRoom
	for group := range s.cfg.Replicas.LedAt(directory.LevelConsumers) {
		r, err := s.lead(group, id)
		var exists bool
		if err != nil || s.read(r, func(v view) { exists = v.state.Head > 0 }) != nil {
			continue
		}
		if exists {
			return r, true
		}
		if known && !loc.Exists && loc.Group == group {
			unborn = r
		}
	}
	return unborn, unborn.id == id
}

// runTick runs a function for one due time, unless that has happened. After an error it must be called again.
func (s *Service) runTick(ctx context.Context, r ledRoom, f *deploy.Function, spec admin.FunctionSchedule, due time.Time) error {
	ctx, cancel := s.cfg.Cluster.WithApp(ctx, r.id.App)
	defer cancel()
	var deleted bool
	if err := s.read(r, func(v view) { deleted = v.state.Deleted }); err != nil || deleted || !isPublic(spec.Room) {
		return err
	}
	l, err := s.openLane(ctx, r, f.Key(), true)
	if err != nil {
		return err
	}
	defer l.close()
	if last, ranBefore := l.state.Ticks[scheduleKey(spec)]; last >= due.UnixMilli() || !ranBefore && due.Before(f.Deployed) {
		return nil
	}
	if err := l.makeRoom(ctx); err != nil {
		return err
	}
	input, _ := json.Marshal(tick{due.Format(time.RFC3339), due.UnixMilli(), spec.Cron, spec.Timezone, spec.Room}) // strings and a number
	for attempt := 1; ; attempt++ {
		run := l.newRun(f, "", "tick", scheduleKey(spec), due.UnixMilli())
		if _, err = run.call(ctx, admin.ExportOnSchedule, input); err == nil {
			l.accept(run)
			break
		}
		if !isGuestError(err) {
			return err
		}
		if attempt == maxAttempts {
			run.log("error", fmt.Sprintf("the run for %s is dropped after %d failures", due.Format(time.RFC3339), attempt))
			break
		}
		backoff.Sleep(ctx, time.Duration(attempt)*attemptDelay)
	}
	// Also a tick without effects is recorded, or each new leader would repeat its requests.
	l.change.Ticks = map[string]int64{scheduleKey(spec): due.UnixMilli()}
	for _, other := range f.Schedules {
		if last, ok := l.state.Ticks[scheduleKey(other)]; ok && scheduleKey(other) != scheduleKey(spec) {
			l.change.Ticks[scheduleKey(other)] = last
		}
	}
	return l.commit(ctx)
}

func scheduleKey(spec admin.FunctionSchedule) string { return spec.Cron + " " + spec.Timezone }

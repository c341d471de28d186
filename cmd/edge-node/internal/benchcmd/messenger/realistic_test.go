package messenger

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"
)

func TestUsersGrowWithTheRate(t *testing.T) {
	cfg := Config{Users: 5000, Realistic: true}
	for rate, want := range map[float64]int{0.01: 1, 50: 1, 50.1: 2, 250: 5, 1000: 20} {
		if got := cfg.communityCount(rate); got != want {
			t.Errorf("%v messages/s: %d communities, want %d", rate, got, want)
		}
	}
	if got := (Config{Users: 5000}).communityCount(1000); got != 1 {
		t.Errorf("%d communities without Realistic", got)
	}
	cfg.Mix = []Class{{Members: 900, Rooms: 1000}}
	if got := cfg.MaxRate(); got != 550 {
		t.Errorf("the limit on memberships allows %v messages/s, want 550", got)
	}
}

func TestOnlyFirstPushesHaveTheShortLimit(t *testing.T) {
	// The second message is a repeat, the third follows a silence, and the fourth causes no push.
	dues := []time.Duration{0, time.Second, time.Second + firstPushSilence, time.Minute}
	late := func(cfg Config, delays ...time.Duration) bool {
		alice, bob := &user{}, &user{}
		rm := &room{members: []*user{alice, bob}}
		device := rm.addReceiver(pathPush, bob)
		for i, due := range dues {
			m := rm.addMessage(alice, due)
			m.acked, m.silent = due, i == len(delays)
			m.seq.Store(uint64(i + 2))
			if !m.silent {
				device.record(m.seq.Load(), due+delays[i])
			}
		}
		counter := lateCounter{limits: limitsOf(cfg)}
		return counter.exceeded(rm.messages, len(dues), time.Hour)
	}
	const s = time.Second
	realistic := Config{Realistic: true}
	got := []bool{
		late(realistic, 0, 6*s, 0), late(realistic, 0, 0, 2*s), late(realistic, 0, 10*s, 0),
		late(Config{}, 0, 6*s, 0), late(Config{}, 0, 0, 2*s),
	}
	if want := []bool{false, true, true, true, false}; !slices.Equal(got, want) {
		t.Errorf("late: %v, want %v", got, want)
	}
}

func TestCostCountsEachProcessOnce(t *testing.T) {
	var cpu float64
	var down error
	node := func(collected int) func(context.Context) ([]byte, error) {
		return func(context.Context) ([]byte, error) {
			const format = "go_memstats_last_gc_time_seconds %d\n# TYPE process_cpu_seconds_total counter\n" +
				"process_cpu_seconds_total %v\nstarling_index_backlog_events %v\n"
			return fmt.Appendf(nil, format, collected, cpu, 10*cpu), down
		}
	}
	m := newMeter(t.Context(), []func(context.Context) ([]byte, error){node(7), node(8), node(7)})
	before := m.read(t.Context())
	cpu = 2
	trial := Trial{Rate: 100, Messages: 1000, Pushes: 2000}
	trial.Cost = costOf(trial, before, m.read(t.Context()))
	if want := (Cost{4, 0.4, [2]float64{0, 60}}); trial.Cost == nil || *trial.Cost != want {
		t.Errorf("cost %+v, want %+v", trial.Cost, want)
	}
	if got := pushCost(trial, Trial{Cost: &Cost{MessageCPU: 3}}); got != 0.5 {
		t.Errorf("a push costs %v ms, want 0.5", got)
	}
	if got := costOf(trial, m.read(t.Context()), before); got != nil {
		t.Errorf("cost %+v after a restart", got)
	}
	down = errors.New("403 Forbidden")
	if got := costOf(trial, before, m.read(t.Context())); got != nil {
		t.Errorf("cost %+v without metrics", got)
	}
}

package migration

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestThrottlePausesBetweenSteps(t *testing.T) {
	const ms = time.Millisecond
	for length, want := range map[time.Duration][]time.Duration{
		100 * ms:  {0, 400 * ms, 800 * ms},
		5000 * ms: {0, 7000 * ms, 14000 * ms},
	} {
		synctest.Test(t, func(t *testing.T) {
			var (
				bulk   throttle
				steps  sync.WaitGroup
				starts [2][]time.Duration
			)
			begin := time.Now()
			for i := range uint32(6) {
				steps.Go(func() {
					bulk.do(t.Context(), i%2, func() error {
						starts[i%2] = append(starts[i%2], time.Since(begin))
						<-time.After(length)
						return nil
					})
				})
			}
			steps.Wait()
			for group, got := range starts {
				if !slices.Equal(got, want) {
					t.Errorf("steps of %v in group %d started at %v, want %v", length, group, got, want)
				}
			}
		})
	}
}

func TestThrottleSurvivesACancelledWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var bulk throttle
		ran := 0
		step := func() error {
			ran++
			<-time.After(time.Second)
			return nil
		}
		bulk.do(t.Context(), 1, step)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := bulk.do(ctx, 1, step); !errors.Is(err, context.DeadlineExceeded) || ran != 1 {
			t.Errorf("a cancelled wait returned %v after %d steps, want a timeout after 1", err, ran)
		}
		if err := bulk.do(t.Context(), 1, step); err != nil || ran != 2 {
			t.Errorf("the next step returned %v after %d steps, want 2", err, ran)
		}
	})
}

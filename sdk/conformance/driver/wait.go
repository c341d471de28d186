package main

import (
	"context"
	"errors"
	"fmt"
	"time"
)

const (
	// stepTimeout limits one step. It is long because a passing run never waits for it.
	stepTimeout = 60 * time.Second
	// localPoll is the interval for checks of the driver's own state, and remotePoll for requests.
	localPoll  = 5 * time.Millisecond
	remotePoll = 100 * time.Millisecond
)

// retry calls try until it succeeds. If ctx ends first, it returns the last error that try got in time.
func retry(ctx context.Context, interval time.Duration, try func() error) error {
	tick := time.NewTicker(interval)
	defer tick.Stop()
	var last error
	for {
		err := try()
		if err == nil {
			return nil
		}
		if last == nil || ctx.Err() == nil {
			last = err
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return fmt.Errorf("%w (%v)", last, context.Cause(ctx))
		}
	}
}

// until waits for a condition of the driver's own state. problem describes its absence.
func until(ctx context.Context, problem string, condition func() bool) error {
	missing := errors.New(problem)
	return retry(ctx, localPoll, func() error {
		if condition() {
			return nil
		}
		return missing
	})
}

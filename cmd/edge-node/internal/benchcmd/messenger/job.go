package messenger

import (
	"context"
	"fmt"
	"time"
)

// A job is a sequence of steps. Any failure cancels ctx, and every later step returns at once.
type job struct {
	ctx      context.Context
	cancel   context.CancelCauseFunc
	progress func(format string, args ...any)
}

func newJob(ctx context.Context, cfg Config) job {
	ctx, cancel := context.WithCancelCause(ctx)
	return job{ctx, cancel, cfg.Progress}
}

// step reports the start and the end of do. Monitoring scripts wait for these lines.
func (j job) step(name string, do func()) {
	if j.ctx.Err() != nil {
		return
	}
	j.progress("%s", name)
	began := time.Now()
	if do(); j.ctx.Err() == nil {
		j.progress("done %s in %.1f s", name, time.Since(began).Seconds())
	}
}

// failed ends the run if err is not nil.
func (j job) failed(action string, err error) bool {
	if err != nil {
		j.cancel(fmt.Errorf("cannot %s: %w", action, err))
	}
	return err != nil
}

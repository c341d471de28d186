package chatcmd

import (
	"bytes"
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

// After /quit, the chat waits a limited time for outstanding sends. At the end of the input,
// it waits without a limit.
func TestQuitWaitsForAcks(t *testing.T) {
	for _, tt := range []struct {
		quit  bool
		acked time.Duration // 0 = when it is given up
		ends  time.Duration
	}{
		{true, quitTimeout / 2, quitTimeout / 2}, {true, 0, quitTimeout}, {false, 3 * quitTimeout, 3 * quitTimeout},
	} {
		synctest.Test(t, func(t *testing.T) {
			l := &lineChat{}
			l.sent.Add(1)
			ctx, cancel := context.WithCancelCause(t.Context())
			defer cancel(nil)
			context.AfterFunc(ctx, l.sent.Done)
			if tt.acked > 0 {
				time.AfterFunc(tt.acked, func() { cancel(nil) })
			}
			began := time.Now()
			l.awaitSends(ctx, tt.quit, cancel)
			if took := time.Since(began); took != tt.ends || (context.Cause(ctx) == errQuit) != (tt.acked == 0) {
				t.Errorf("%+v: it ends after %v with %v", tt, took, context.Cause(ctx))
			}
		})
	}
}

func TestChatSaysOnceThatItWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		l := &lineChat{app: &app{&cli.App{Stderr: &out}}}
		said := func() string {
			l.mu.Lock()
			defer l.mu.Unlock()
			return out.String()
		}
		l.late = time.AfterFunc(cli.SlowAfter, l.reportDelay)
		l.late.Stop()
		l.count(0) // a line that is not sent is waited for by nobody
		time.Sleep(2 * cli.SlowAfter)
		for range 3 {
			l.count(1)
		}
		time.Sleep(cli.SlowAfter / 2)
		l.onResult(0)
		time.Sleep(cli.SlowAfter * 3 / 4)
		synctest.Wait()
		if early := said(); early != "" {
			t.Errorf("too early: %s", early)
		}
		time.Sleep(cli.SlowAfter)
		l.onResult(0)
		l.count(1)
		time.Sleep(3 * cli.SlowAfter)
		synctest.Wait()
		if want := "edge-node: waiting: 2 lines not acknowledged yet\n"; said() != want {
			t.Errorf("said %q, want %q", said(), want)
		}
	})
}

// A rate-limited user gets one notice. A short delay causes none.
func TestChatSaysOnceThatItIsSlowedDown(t *testing.T) {
	var out bytes.Buffer
	l := &lineChat{app: &app{&cli.App{Stderr: &out}}, late: time.NewTimer(time.Hour)}
	defer l.late.Stop()
	l.onResult(cli.SlowAfter)
	if out.Len() > 0 {
		t.Errorf("too early: %s", out.String())
	}
	for range 3 {
		l.onResult(cli.SlowAfter + 1)
	}
	if strings.Count(out.String(), "edge-node: throttled: ") != 1 {
		t.Errorf("said %q", out.String())
	}
}

func TestChatSaysWhatIsLost(t *testing.T) {
	for want, l := range map[string]*lineChat{
		"1 of 1 line was not acknowledged":     {bad: 1, all: 1},
		"30 of 30 lines were not acknowledged": {bad: 30, all: 30},
		"30 of 30 lines were not sent":         {bad: 30, all: 30, live: true},
	} {
		if err := l.lossError(); err.Error() != want {
			t.Errorf("%v, want %s", err, want)
		}
	}
}

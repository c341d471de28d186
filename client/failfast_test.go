package client

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func TestFailFast(t *testing.T) {
	const timeout = 10 * time.Second
	for _, tt := range []struct {
		name     string
		failFast bool
		second   string // what the second address does; the first always refuses
		want     error
		took     time.Duration
	}{
		{"all refuse", true, "refuses", ErrConnectionRefused, 0},
		{"option is off", false, "refuses", context.DeadlineExceeded, timeout},
		{"one is silent", true, "silent", context.DeadlineExceeded, timeout},
		{"one is slow", true, "slow", nil, 2 * time.Second},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newFakeCluster(t)
				connect := func(ctx context.Context, addr string) (*conn, error) {
					switch {
					case addr == "a:1" || tt.second == "refuses":
						return nil, fmt.Errorf("read: %w", syscall.ECONNREFUSED)
					case tt.second == "silent":
						<-ctx.Done()
						return nil, ctx.Err()
					}
					pause(ctx, 2*time.Second)
					return w.connect(ctx, addr)
				}
				ctx, cancel := context.WithTimeout(t.Context(), timeout)
				defer cancel()
				start := time.Now()
				c, err := dial(ctx, Config{Addrs: []string{"a:1", "b:1"}, Token: token, FailFast: tt.failFast}, connect)
				if took := time.Since(start); !errors.Is(err, tt.want) || took != tt.took {
					t.Errorf("Dial returned %v after %v, want %v after %v", err, took, tt.want, tt.took)
				}
				if err == nil {
					c.Close()
				}
			})
		})
	}
}

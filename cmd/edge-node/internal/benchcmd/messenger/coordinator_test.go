package messenger

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestHistogramsMergeBySamples(t *testing.T) {
	fast := histogramOf(slices.Repeat([]time.Duration{1239 * time.Microsecond}, 198))
	slow := histogramOf([]time.Duration{499_999 * time.Microsecond, 2345678 * time.Microsecond})
	if got, want := summarize(fast, slow), (Latency{200, 1.23, 1.23, 2345.678}); got != want {
		t.Errorf("with 1%% slow: %+v, want %+v", got, want)
	}
	if got, want := summarize(slow, fast, slow), (Latency{202, 1.23, 499, 2345.678}); got != want {
		t.Errorf("with 2%% slow: %+v, want %+v", got, want)
	}
}

// hostFunc is a host that a test plays.
type hostFunc func(Request) (Response, error)

func (f hostFunc) Do(req Request) (Response, error) { return f(req) }
func (hostFunc) Close()                             {}

// runOnTwo runs 100 messages per second on the hosts a and b.
func runOnTwo(ctx context.Context, do func(context.Context, int, Request) (Response, error)) (Result, error) {
	return Run(ctx, Config{
		Hosts: []string{"a", "b"}, Rate: 100, Hold: time.Second,
		Progress: func(string, ...any) {}, Save: func(Record) error { return nil },
		StartHost: func(ctx context.Context, i int, _ Config) (Host, error) {
			return hostFunc(func(req Request) (Response, error) { return do(ctx, i, req) }), nil
		},
	})
}

func TestHostsSendTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		var firstSend [2]time.Duration
		result, err := runOnTwo(t.Context(), func(_ context.Context, host int, req Request) (Response, error) {
			if req.Step == stepConnect {
				<-time.After(time.Duration(host) * time.Minute)
			}
			if req.Step != stepSend {
				return Response{}, nil
			}
			firstSend[host] = time.Since(began) + req.Offset
			<-time.After(req.Length + time.Duration(host)*250*time.Millisecond) // b is far away
			acks := slices.Repeat([]time.Duration{time.Duration(host) * time.Second}, int(req.Rate))
			delays := map[string]Histogram{pathNames[pathAck]: histogramOf(acks)}
			return Response{Seconds: req.Length.Seconds(), CPUSeconds: 0.5, Messages: len(acks), Delays: delays}, nil
		})
		if want := [2]time.Duration{time.Minute, time.Minute + 10*time.Millisecond}; err != nil || firstSend != want {
			t.Errorf("first sends at %v, error %v; want %v", firstSend, err, want)
		}
		if result.Messages != 100 || result.Held || result.Ack != (Latency{100, 0, 1000, 1000}) {
			t.Errorf("the slow acks of one host must fail the rate: %+v", result)
		}
		if want := []HostLoad{{"a", 0.5, 0}, {"b", 0.5, 250}}; !slices.Equal(result.Hosts, want) {
			t.Errorf("hosts %v, want %v", result.Hosts, want)
		}
	})
}

func TestFailedHostStopsTheOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, err := runOnTwo(t.Context(), func(ctx context.Context, host int, _ Request) (Response, error) {
			if host == 0 {
				<-ctx.Done()
				return Response{}, ctx.Err()
			}
			return Response{}, errors.New("gone")
		})
		if err == nil || err.Error() != "load host b: gone" {
			t.Errorf("the run ended with %v", err)
		}
	})
}

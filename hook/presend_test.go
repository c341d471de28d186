package hook

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf8"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// fixedBackend is a pre-send endpoint with a fixed response. It hangs if the response is empty.
type fixedBackend struct {
	response string
	status   int
	calls    int
}

func (j *fixedBackend) RoundTrip(r *http.Request) (*http.Response, error) {
	j.calls++
	if j.response == "" {
		<-r.Context().Done()
		return nil, r.Context().Err()
	}
	return &http.Response{StatusCode: j.status, Body: io.NopCloser(strings.NewReader(j.response))}, nil
}

// FuzzAnswer checks that any hook response yields a valid rewrite or a valid rejection reason.
func FuzzAnswer(f *testing.F) {
	for _, says := range []string{`{}`, `{"action":"reject","reason":"\ud800 no"}`, `{"action":"rewrite","content":"\u0000"}`, `{"action":"rewrite"}`, `[]`} {
		f.Add([]byte(says))
	}
	a := NewAsker(nil, slog.New(slog.DiscardHandler))
	c := room.Command{ID: room.ID{App: "demo", Room: "lobby"}, User: "alice", ClientMsgID: "1", Kind: room.Message, Access: room.Open, Content: "hello"}
	f.Fuzz(func(t *testing.T, says []byte) {
		reply, err := a.parseVerdict(directory.Hook{}, &c, says)
		if err != nil {
			return
		}
		if reason := wire.AsError(rejectionOf(reply)).Message; reason == "" || len(reason) > maxReasonBytes || !utf8.ValidString(reason) {
			t.Errorf("response %q gives the reason %q", says, reason)
		}
		if is := c; reply.Action == "rewrite" {
			if is.Content = *reply.Content; is.Validate() != nil {
				t.Errorf("%q cannot be sent", is.Content)
			}
		}
	})
}

// A hook's verdict is applied. Without one, the hook fails open or closed as configured. An invalid
// rewrite is always rejected.
func TestAsk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, x := range []struct {
			says   string
			status int
			open   string // the sent content, or the error code
			closed string
		}{
			{"{}", 200, "hello", "hello"},
			{`{"action": "accept"}`, 200, "hello", "hello"},
			{`{"action": "reject"}`, 200, "rejected: the app rejected this message", "rejected: the app rejected this message"},
			{`{"action": "reject", "reason": "` + strings.Repeat("é", 200) + `"}`, 200, "rejected: " + strings.Repeat("é", 128), "rejected: " + strings.Repeat("é", 128)},
			{`{"action": "rewrite", "content": "bye"}`, 200, "bye", "bye"},
			{`{"action": "rewrite", "content": "` + strings.Repeat("x", room.ContentBytes+1) + `"}`, 200, "rejected", "rejected"},
			{`{"action": "rewrite"}`, 200, "hello", "hook_away"},
			{`{"action": "think"}`, 200, "hello", "hook_away"},
			{"rubbish", 200, "hello", "hook_away"},
			{"{}", 500, "hello", "hook_away"},
			{"", 0, "hello", "hook_away"},
		} {
			for _, closed := range []bool{false, true} {
				j := &fixedBackend{response: x.says, status: x.status}
				a := NewAsker(NewCaller(nil, j, time.Now, func(string) {}), slog.New(slog.DiscardHandler))
				h := directory.Hook{Name: "judge", Kind: directory.BeforeSend, URL: "https://judge.example", WithinMs: 100, FailOpen: !closed}
				want := x.open
				if closed {
					want = x.closed
				}
				for i := range 2 * BreaksAfter {
					c, err := a.Ask(t.Context(), h, room.Command{ID: room.ID{App: "a", Room: "r"}, User: "alice", ClientMsgID: "1", Kind: room.Message, Content: "hello"}, time.Now())
					got := c.Content
					if err != nil {
						got = err.Error()
					}
					if !strings.HasPrefix(got, want) || len(got) > len(want)+100 {
						t.Errorf("%.40s, closed %v, %d: %q, want %q", x.says, closed, i, got, want)
					}
				}
				if most := 2 * BreaksAfter; x.says != "" && j.calls != most || x.says == "" && j.calls != BreaksAfter {
					t.Errorf("%.40s: %d hook calls for %d messages", x.says, j.calls, most)
				}
				j.response, j.status = "{}", 200
				time.Sleep(BrokenFor)
				if _, err := a.Ask(t.Context(), h, room.Command{}, time.Now()); err != nil {
					t.Errorf("after recovery: %v", err)
				}
			}
		}
	})
}

// A message is not sent if the node shuts down before the hook approves it.
func TestAskWhileNodeStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithCancelCause(t.Context())
		time.AfterFunc(time.Millisecond, func() { stop(errors.New("the node stops")) })
		a := NewAsker(NewCaller(nil, &fixedBackend{}, time.Now, func(string) {}), slog.New(slog.DiscardHandler))
		if _, err := a.Ask(ctx, directory.Hook{URL: "https://judge.example", WithinMs: 100}, room.Command{}, time.Now()); wire.Code(err) != wire.CodeShuttingDown {
			t.Errorf("Ask returned %v", err)
		}
	})
}

// strict is a backend that rejects each message after 300 ms.
type strict struct{}

func (strict) RoundTrip(r *http.Request) (*http.Response, error) {
	select {
	case <-time.After(300 * time.Millisecond):
		return (&fixedBackend{response: `{"action": "reject"}`, status: 200}).RoundTrip(r)
	case <-r.Context().Done():
		return nil, r.Context().Err()
	}
}

// A responsive hook never fails open, however many messages wait for it.
func TestFloodCannotBypassHook(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := NewAsker(NewCaller(nil, strict{}, time.Now, func(string) {}), slog.New(slog.DiscardHandler))
		var flood sync.WaitGroup
		for range 2*AskedAtOnce + 1 {
			flood.Go(func() {
				_, err := a.Ask(t.Context(), directory.Hook{URL: "https://judge.example", WithinMs: 500, FailOpen: true}, room.Command{}, time.Now())
				if code := wire.Code(err); code != wire.CodeRejected && code != wire.CodeOverloaded {
					t.Errorf("during a flood, Ask returned %v", err)
				}
			})
		}
		flood.Wait()
	})
}

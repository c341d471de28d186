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

// judge is a backend that is asked. It says always the same: "" = it hangs.
type judge struct {
	says   string
	status int
	calls  int
}

func (j *judge) RoundTrip(r *http.Request) (*http.Response, error) {
	j.calls++
	if j.says == "" {
		<-r.Context().Done()
		return nil, r.Context().Err()
	}
	return &http.Response{StatusCode: j.status, Body: io.NopCloser(strings.NewReader(j.says))}, nil
}

// FuzzAnswer has a hook say anything: what it puts in place of a message can be sent, and a reason read.
func FuzzAnswer(f *testing.F) {
	for _, says := range []string{`{}`, `{"action":"reject","reason":"\ud800 no"}`, `{"action":"rewrite","content":"\u0000"}`, `{"action":"rewrite"}`, `[]`} {
		f.Add([]byte(says))
	}
	a := NewAsker(nil, slog.New(slog.DiscardHandler))
	c := room.Command{ID: room.ID{App: "demo", Room: "lobby"}, User: "alice", ClientMsgID: "1", Kind: room.Message, Access: room.Open, Content: "hello"}
	f.Fuzz(func(t *testing.T, says []byte) {
		said, err := a.read(directory.Hook{}, &c, says)
		if err != nil {
			return
		}
		if reason := reasonOf(said); reason == "" || len(reason) > reasonBytes || !utf8.ValidString(reason) {
			t.Errorf("%q is told as %q", says, reason)
		}
		if is := c; said.Action == "rewrite" {
			if is.Content = *said.Content; is.Validate() != nil {
				t.Errorf("%q cannot be sent", is.Content)
			}
		}
	})
}

// What a hook says of a message holds. Without an answer it goes as it is, or not at all; what the
// hook wants in its place and cannot be sent goes in no way.
func TestAsk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, x := range []struct {
			says   string
			status int
			open   string // what is sent, or the code of the error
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
				j := &judge{says: x.says, status: x.status}
				a := NewAsker(NewCaller(nil, j, time.Now, func(string) {}), slog.New(slog.DiscardHandler))
				h := directory.Hook{Name: "judge", Kind: directory.BeforeSend, URL: "https://judge.example", WithinMs: 100, Closed: closed}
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
					t.Errorf("%.40s: it was asked %d times of %d", x.says, j.calls, most)
				}
				j.says, j.status = "{}", 200
				time.Sleep(BrokenFor)
				if _, err := a.Ask(t.Context(), h, room.Command{}, time.Now()); err != nil {
					t.Errorf("once it answers: %v", err)
				}
			}
		}
	})
}

// What a node that goes away asks about is not sent, since nobody has said that it may be.
func TestAskWhileNodeStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithCancelCause(t.Context())
		time.AfterFunc(time.Millisecond, func() { stop(errors.New("the node stops")) })
		a := NewAsker(NewCaller(nil, &judge{}, time.Now, func(string) {}), slog.New(slog.DiscardHandler))
		if _, err := a.Ask(ctx, directory.Hook{URL: "https://judge.example", WithinMs: 100}, room.Command{}, time.Now()); wire.Code(err) != wire.CodeShuttingDown {
			t.Errorf("it says %v", err)
		}
	})
}

// strict is a backend that rejects each message after 300 ms.
type strict struct{}

func (strict) RoundTrip(r *http.Request) (*http.Response, error) {
	select {
	case <-time.After(300 * time.Millisecond):
		return (&judge{says: `{"action": "reject"}`, status: 200}).RoundTrip(r)
	case <-r.Context().Done():
		return nil, r.Context().Err()
	}
}

// A hook that answers in time is not taken for one that is away, however many wait for it.
func TestFloodGetsPastNoHook(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := NewAsker(NewCaller(nil, strict{}, time.Now, func(string) {}), slog.New(slog.DiscardHandler))
		var flood sync.WaitGroup
		for range 2*AskedAtOnce + 1 {
			flood.Go(func() {
				_, err := a.Ask(t.Context(), directory.Hook{URL: "https://judge.example", WithinMs: 500}, room.Command{}, time.Now())
				if code := wire.Code(err); code != wire.CodeRejected && code != wire.CodeOverloaded {
					t.Errorf("one of a flood ends with %v", err)
				}
			})
		}
		flood.Wait()
	})
}

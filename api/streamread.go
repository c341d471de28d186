package api

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/gateway/apiv1"
	"github.com/starling-im/starling/wire"
)

// readRound is the longest that one subscription of ReadStream lasts. Each new one verifies the
// token again, and keeps proxies from closing a silent response.
const readRound = 15 * time.Second

// StreamReader is a Caller that can read streamed messages.
type StreamReader interface {
	// ReadStream passes the deltas of a message in a room to each, which may block. It returns nil
	// once the message has ended. Other errors are *wire.Error, or those of ctx and each.
	ReadStream(ctx context.Context, room string, from *wire.ReadStream, each func(*wire.Delta) error) error
}

// A streamRead is one call of ReadStream.
type streamRead struct {
	room string
	at   *wire.ReadStream
	send func(*apiv1.ReadStreamResponse) error
	// alive is called before each round. The message exists, and the caller may read it.
	alive func() error
}

// run sends the message's deltas, and then the stored message.
func (r *streamRead) run(ctx context.Context, request *apiv1.ReadStreamRequest) error {
	if err := incomplete(request.ProtoReflect()); err != nil {
		return err
	}
	r.room, r.at = request.Room, &wire.ReadStream{Seq: request.Seq, Attempt: request.Attempt, Offset: request.Offset, ReasoningOffset: request.ReasoningOffset}
	for pause, started := retries.Delay, false; ctx.Err() == nil; {
		lookup, cancel := context.WithTimeout(ctx, Within)
		e, err := standing(lookup, r.room, r.at.Seq)
		cancel()
		if err == nil && streamStateOf(e) != streamOpen {
			return r.send(&apiv1.ReadStreamResponse{Attempt: e.GetDetail().GetStream().GetAttempt(), Message: messageOf(r.room, e)})
		}
		if err == nil {
			started = true
			err = r.round(ctx)
		}
		switch {
		case err == nil:
			pause = retries.Delay
		case !started || !wire.AsError(err).Retryable || wire.Code(err) == wire.CodeTokenExpired || wire.Code(err) == wire.CodeShuttingDown:
			return err
		default:
			backoff.Sleep(ctx, max(pause, time.Duration(wire.AsError(err).RetryAfterMs)*time.Millisecond))
			pause = min(2*pause, retries.MaxDelay)
		}
	}
	return wire.Errorf(wire.CodeUnavailable, "the read was interrupted: %v", ctx.Err())
}

// round sends deltas until the message ends or readRound is over.
func (r *streamRead) round(ctx context.Context) error {
	reader, ok := ctx.Value(callKey{}).(*call).Caller.(StreamReader)
	if !ok {
		return wire.Errorf(wire.CodeUnsupported, "this server cannot read streamed messages")
	}
	if err := r.alive(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, readRound)
	defer cancel()
	err := reader.ReadStream(ctx, r.room, proto.CloneOf(r.at), r.delta)
	if errors.Is(err, context.DeadlineExceeded) {
		return nil
	}
	return err
}

func (r *streamRead) delta(d *wire.Delta) error {
	at := r.at
	if d.Attempt > at.Attempt {
		at.Attempt, at.Offset, at.ReasoningOffset = d.Attempt, 0, 0
	}
	response := &apiv1.ReadStreamResponse{Attempt: d.Attempt, Text: d.Text, Offset: at.Offset, Reasoning: d.Reasoning, ReasoningOffset: at.ReasoningOffset}
	at.Offset += uint32(len(d.Text))
	at.ReasoningOffset += uint32(len(d.Reasoning))
	return r.send(response)
}

func (service) ReadStream(ctx context.Context, request *apiv1.ReadStreamRequest, stream *connect.ServerStream[apiv1.ReadStreamResponse]) error {
	r := streamRead{send: stream.Send, alive: func() error { return nil }}
	if err := r.run(ctx, request); err != nil {
		return refusal(ctx, err)
	}
	return nil
}

const readStreamPath = "/starling.api.v1.StreamService/ReadStream"

// readStreamHandler serves ReadStream: as server-sent events for a plain JSON request, and
// otherwise as a streaming call of gRPC or Connect.
func readStreamHandler(options []connect.HandlerOption) http.Handler {
	streaming := connect.NewServerStreamHandlerSimple(readStreamPath, service{}.ReadStream, options...)
	refuse := connect.NewErrorWriter(options...)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		out := &longResponse{ResponseWriter: w, control: http.NewResponseController(w)}
		_ = out.control.SetWriteDeadline(time.Time{})
		if kind, _, _ := strings.Cut(r.Header.Get("Content-Type"), ";"); kind != "application/json" {
			streaming.ServeHTTP(out, r)
			return
		}
		events := eventStream{out: out}
		switch err := events.serve(r); {
		case err == nil:
		case events.started:
			_ = events.event("error", errorOf(wire.AsError(err)))
		default:
			_ = refuse.Write(out, r, refusal(r.Context(), err))
		}
	})
}

// longResponse limits each write instead of the whole response.
type longResponse struct {
	http.ResponseWriter
	control *http.ResponseController
}

func (w *longResponse) Write(p []byte) (int, error) {
	defer w.limit()()
	return w.ResponseWriter.Write(p)
}

// Flush implements http.Flusher. After a failure, the next Write fails.
func (w *longResponse) Flush() {
	defer w.limit()()
	_ = w.control.Flush()
}

func (w *longResponse) limit() (lift func()) {
	_ = w.control.SetWriteDeadline(time.Now().Add(wire.WriteStall))
	return func() { _ = w.control.SetWriteDeadline(time.Time{}) }
}

// eventStream answers ReadStream with server-sent events.
type eventStream struct {
	out     *longResponse
	started bool // the status is sent
}

func (s *eventStream) serve(r *http.Request) error {
	request := new(apiv1.ReadStreamRequest)
	body, err := io.ReadAll(http.MaxBytesReader(s.out.ResponseWriter, r.Body, RequestBytes))
	if err == nil {
		err = strictJSON("json").Unmarshal(body, request)
	}
	if err != nil {
		return wire.Errorf(wire.CodeBadRequest, "invalid request: %v", err)
	}
	read := streamRead{
		alive: func() error { return s.write(": open\n\n") },
		send: func(response *apiv1.ReadStreamResponse) error {
			if response.Message != nil {
				return s.event("end", response)
			}
			return s.event("delta", response)
		},
	}
	return read.run(r.Context(), request)
}

// event sends one event. JSON escapes line breaks, so a text cannot start another event.
func (s *eventStream) event(name string, data proto.Message) error {
	text, err := protojson.Marshal(data)
	if err != nil {
		return err
	}
	return s.write("event: " + name + "\ndata: " + string(text) + "\n\n")
}

func (s *eventStream) write(text string) error {
	if !s.started {
		s.started = true
		s.out.Header().Set("Content-Type", "text/event-stream")
		s.out.Header().Set("Cache-Control", "no-store")
		s.out.Header().Set("X-Accel-Buffering", "no") // nginx would hold events back
	}
	_, err := io.WriteString(s.out, text)
	s.out.Flush()
	return err
}

package llmtest

import (
	"cmp"
	"context"
	"io"
	"net/http"
	"strconv"
)

// Transport returns a RoundTripper that serves requests with h in memory, and so works in
// virtual time. Responses are streamed, and closing one cancels the handler's context.
func Transport(h http.Handler) http.RoundTripper { return transport{h} }

type transport struct{ handler http.Handler }

func (t transport) RoundTrip(r *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithCancel(r.Context())
	reader, writer := io.Pipe()
	stop := context.AfterFunc(ctx, func() { writer.CloseWithError(ctx.Err()) })
	w := &pipeWriter{PipeWriter: writer, header: http.Header{}, started: make(chan struct{})}
	served := r.Clone(ctx)
	served.Host, served.RequestURI = cmp.Or(r.Host, r.URL.Host), r.URL.RequestURI()
	if served.Body == nil {
		served.Body = http.NoBody
	}
	go func() {
		defer served.Body.Close()
		t.handler.ServeHTTP(w, served)
		w.Flush()
		stop()
		writer.CloseWithError(ctx.Err())
	}()
	select {
	case <-w.started:
	case <-ctx.Done():
	}
	if err := ctx.Err(); err != nil {
		cancel()
		return nil, err
	}
	return &http.Response{
		StatusCode: w.status, Status: strconv.Itoa(w.status) + " " + http.StatusText(w.status), Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1,
		Header: w.sent, Body: pipeBody{reader, cancel}, ContentLength: -1, Request: r,
	}, nil
}

type pipeWriter struct {
	*io.PipeWriter
	header, sent http.Header
	status       int
	started      chan struct{} // closed once status and sent are set
}

func (w *pipeWriter) Header() http.Header { return w.header }

func (w *pipeWriter) WriteHeader(status int) {
	if w.status == 0 {
		w.status, w.sent = status, w.header.Clone()
		close(w.started)
	}
}

func (w *pipeWriter) Flush() { w.WriteHeader(http.StatusOK) }

func (w *pipeWriter) Write(p []byte) (int, error) {
	w.Flush()
	return w.PipeWriter.Write(p)
}

type pipeBody struct {
	*io.PipeReader
	cancel context.CancelFunc
}

func (b pipeBody) Close() error {
	b.cancel()
	return b.PipeReader.Close()
}

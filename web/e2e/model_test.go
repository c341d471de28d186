package e2e

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

// scriptedModel is an OpenAI-compatible server whose answers the test writes, chunk by chunk.
type scriptedModel struct {
	t        *testing.T
	url      string // the base URL of the API
	requests chan *modelRequest
}

// modelRequest is a request for an answer that is in progress.
type modelRequest struct {
	t      *testing.T
	body   string
	chunks chan string   // closed to end the response
	closed chan struct{} // closed when the response has ended or the client has left
}

func startModel(t *testing.T) *scriptedModel {
	s := &scriptedModel{t: t, requests: make(chan *modelRequest, 16)}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /v1/models", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `{"data":[{"id":"scripted"}]}`) })
	mux.HandleFunc("POST /v1/chat/completions", s.complete)
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	s.url = server.URL + "/v1"
	return s
}

func (s *scriptedModel) complete(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	request := &modelRequest{t: s.t, body: string(body), chunks: make(chan string), closed: make(chan struct{})}
	defer close(request.closed)
	s.requests <- request
	w.Header().Set("Content-Type", "text/event-stream")
	for {
		select {
		case chunk, ok := <-request.chunks:
			if !ok {
				return
			}
			fmt.Fprintf(w, "data: %s\n\n", chunk)
			w.(http.Flusher).Flush()
		case <-r.Context().Done():
			return
		}
	}
}

// next waits for the next request.
func (s *scriptedModel) next() *modelRequest {
	s.t.Helper()
	select {
	case r := <-s.requests:
		return r
	case <-time.After(within):
		s.t.Fatal("the model got no request")
		return nil
	}
}

type object = map[string]any

func (r *modelRequest) send(chunk string) {
	r.t.Helper()
	select {
	case r.chunks <- chunk:
	case <-r.closed:
		r.t.Fatalf("the request was closed before the chunk %s", chunk)
	}
}

func (r *modelRequest) choice(choice object) {
	r.t.Helper()
	chunk, _ := json.Marshal(object{"choices": []object{choice}})
	r.send(string(chunk))
}

func (r *modelRequest) write(text string) {
	r.t.Helper()
	r.choice(object{"delta": object{"content": text}})
}

func (r *modelRequest) finish(reason string) {
	r.t.Helper()
	r.choice(object{"delta": object{}, "finish_reason": reason})
	r.send("[DONE]")
	close(r.chunks)
}

package attachment

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"

	"github.com/starling-im/starling/files"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// The calls about copies are JSON over the file streams and not operations, so that they have the
// low priority of the content, and may take as long as a transfer.
const (
	surveyPath  = "/copies/v1/survey"
	fetchPath   = "/copies/v1/fetch"
	pushPath    = "/copies/v1/push"
	verifyPath  = "/copies/v1/verify"
	digestPath  = "/copies/v1/digest"
	noticePath  = "/copies/v1/notice"
	waitingPath = "/copies/v1/waiting"
	sendingPath = "/copies/v1/sending"
	// maxCallBytes limits a request and its response.
	maxCallBytes = 4 << 20
)

var errOlderNode = errors.New("the node runs a release that does not copy files")

// fileRef identifies a file in a room.
type fileRef struct {
	App  string `json:"app"`
	Room string `json:"room"`
	File string `json:"file"`
}

func refOf(r files.Record) fileRef { return fileRef{r.App, r.Room, r.File} }

func (r fileRef) id() room.ID { return room.ID{App: r.App, Room: r.Room} }

// peerMux serves all requests of other nodes.
func (s *Service) peerMux() http.Handler {
	mux := http.NewServeMux()
	objects := peerHandler(s.files, servedStore{s.local.objects, s})
	mux.Handle("/", objects)
	mux.Handle("GET "+objectsPath+"{name...}", s.withPieces(objects))
	mux.HandleFunc("POST "+partPath, s.servePart)
	handleCall(mux, surveyPath, s.answerSurvey)
	handleCall(mux, fetchPath, s.fetch)
	mux.HandleFunc("POST "+pushPath, s.servePush)
	handleCall(mux, verifyPath, s.verifyNow)
	handleCall(mux, digestPath, s.answerDigest)
	handleCall(mux, noticePath, s.takeNotice)
	handleCall(mux, waitingPath, s.answerWaiting)
	handleCall(mux, sendingPath, s.sending.await)
	return mux
}

func handleCall[A, R any](mux *http.ServeMux, path string, handle func(context.Context, A) (R, error)) {
	mux.HandleFunc("POST "+path, func(w http.ResponseWriter, r *http.Request) {
		var args A
		var result any
		err := readJSON(r.Body, &args)
		if err == nil {
			result, err = handle(r.Context(), args)
		}
		respond(w, result, err)
	})
}

func respond(w http.ResponseWriter, result any, err error) {
	if err != nil {
		result = wire.AsError(err)
		w.WriteHeader(http.StatusInternalServerError)
	}
	_ = json.NewEncoder(w).Encode(result) // the caller may have gone
}

func readJSON(body io.Reader, v any) error {
	text, err := io.ReadAll(io.LimitReader(body, maxCallBytes))
	if err != nil {
		return err
	}
	return json.Unmarshal(text, v)
}

// callNode runs the handler of a path on a node. local is that handler on this node.
func callNode[A, R any](ctx context.Context, s *Service, node, path string, local func(context.Context, A) (R, error), args A) (result R, _ error) {
	if node == s.local.node {
		return local(ctx, args)
	}
	if !s.cfg.Cluster.Reachable(node) {
		return result, wire.Errorf(wire.CodeUnavailable, "node %s is offline", node)
	}
	if ref, ok := any(args).(interface{ id() room.ID }); ok {
		n, _ := s.cfg.Cluster.State().Node(node)
		if err := s.checkReader(ctx, n.Region, ref.id()); err != nil {
			return result, err
		}
	}
	body, _ := json.Marshal(args) // strings and numbers cannot fail
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+nodeHost(node)+path, bytes.NewReader(body))
	if err != nil {
		return result, err
	}
	return roundTrip[R](s, req)
}

// roundTrip sends a call to another node, and decodes the response.
func roundTrip[R any](s *Service, req *http.Request) (result R, _ error) {
	req.Header["Idempotency-Key"] = nil // lets the transport retry if an idle stream has ended
	resp, err := s.transport.client.RoundTrip(req)
	if err != nil {
		return result, err
	}
	defer resp.Body.Close()
	switch resp.StatusCode {
	case http.StatusOK:
		err = readJSON(resp.Body, &result)
	case http.StatusNotFound, http.StatusForbidden: // a site gets the latter for an unknown path
		err = errOlderNode
	default:
		refusal := new(wire.Error)
		if err = readJSON(resp.Body, refusal); err == nil {
			err = refusal
		}
	}
	return result, err
}

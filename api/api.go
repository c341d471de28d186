// Package api implements the server API, which an app's backend calls over gRPC, gRPC-Web or JSON
// to manage rooms, messages, users and apps. Package apiv1 defines it.
//
// The handler of [New] authenticates a call (on a node, with edge.Door.Authenticate) and turns it into
// frames of the client protocol for a [Caller], a session with the rights of the call's token. So
// the limits, roles and isolation between apps that apply to clients apply here, and no rule exists
// twice. An app's server uses the operator's operations, restricted to its app. The erasure of a
// user continues after its call has returned.
package api

import (
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"github.com/starling-im/starling/internal/connlimit"
	"github.com/starling-im/starling/internal/gateway/apiv1"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// The bounds of a call.
const (
	// Within is the longest that a call may take; its caller may ask for less.
	Within = 8 * time.Second
	// RequestBytes is the largest request.
	RequestBytes = 256 << 10
	// BroadcastRooms bounds the rooms of one broadcast.
	BroadcastRooms = 100
	// ImportedMessages bounds the messages of one import.
	ImportedMessages = 200
	// AddedMembers bounds the users who join a room by one call.
	AddedMembers = room.MergedUsers
)

// Caller is who calls, as their token proves.
type Caller interface {
	// Ask has a request carried out with the rights of the caller. Errors are *wire.Error, or
	// that of ctx.
	Ask(ctx context.Context, request *wire.Frame) (*wire.Frame, error)
	// AskAll is Ask of several, which are carried out in their order; one that may succeed later
	// holds up those behind it.
	AskAll(ctx context.Context, requests []*wire.Frame) ([]*wire.Frame, []error)
	// EraseApp deletes an app with all that was said in it, and goes on where an earlier one was interrupted.
	EraseApp(ctx context.Context, app string) error
}

//go:embed v1/openapi.json
var openAPI []byte

// service implements the services of package apiv1.
type service struct{}

// New returns a handler of all calls, and of GET /openapi.json. What else it is asked for it refuses as it
// refuses calls. enter finds out whose a token is.
func New(enter func(token string) (Caller, error)) http.Handler {
	admitted := admit(callHandlers(), enter, connect.NewErrorWriter(handlerOptions()...))
	mux := http.NewServeMux()
	mux.HandleFunc("GET /openapi.json", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = w.Write(openAPI)
	})
	for _, path := range paths() {
		mux.Handle("POST "+path, admitted)
	}
	mux.HandleFunc("/", noCall)
	return mux
}

func handlerOptions() []connect.HandlerOption {
	return []connect.HandlerOption{connect.WithCodec(strictJSON("json")), connect.WithCodec(strictJSON("json; charset=utf-8")), connect.WithReadMaxBytes(RequestBytes), connect.WithInterceptors(connect.UnaryInterceptorFunc(bounded))}
}

// paths are those of all calls.
func paths() (all []string) {
	for _, s := range services() {
		for m := range s.Methods().Len() {
			all = append(all, "/"+string(s.FullName())+"/"+string(s.Methods().Get(m).Name()))
		}
	}
	return all
}

// services returns the services of all files of the schema, sorted by name.
func services() (all []protoreflect.ServiceDescriptor) {
	protoregistry.GlobalFiles.RangeFilesByPackage(apiv1.File_api_proto.Package(), func(f protoreflect.FileDescriptor) bool {
		for i := range f.Services().Len() {
			all = append(all, f.Services().Get(i))
		}
		return true
	})
	slices.SortFunc(all, func(a, b protoreflect.ServiceDescriptor) int { return cmp.Compare(a.Name(), b.Name()) })
	return all
}

// noCall answers what is no call. gRPC and Connect take the status for a call that the node does not know.
func noCall(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(http.StatusNotFound)
	_ = json.NewEncoder(w).Encode(map[string]string{
		"code":    connect.CodeUnimplemented.String(),
		"message": fmt.Sprintf("unknown route %s %.100s: use POST /starling.api.v1.SERVICE/METHOD; GET /openapi.json lists all methods", r.Method, r.URL.Path),
	})
}

// call is what the functions of a service find in their context.
type call struct {
	Caller
	key      string      // the header Idempotency-Key
	replayed atomic.Bool // something had happened before, by an earlier call
}

type callKey struct{}

// admit finds out who calls, before anything of the request is read.
func admit(next http.Handler, enter func(string) (Caller, error), refuse *connect.ErrorWriter) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch kind, _, _ := strings.Cut(r.Header.Get("Content-Type"), ";"); kind {
		case "", "application/x-www-form-urlencoded", "text/plain": // as curl and fetch say unless they are told
			r.Header.Set("Content-Type", "application/json")
		}
		scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
		if token = strings.TrimSpace(token); token == "" || !strings.EqualFold(scheme, "Bearer") {
			_ = refuse.Write(w, r, refusal(r.Context(), errNoToken))
			return
		}
		caller, err := enter(token)
		if err != nil {
			_ = refuse.Write(w, r, refusal(r.Context(), err))
			return
		}
		connlimit.Authenticated(r.Context())
		c := &call{Caller: caller, key: r.Header.Get("Idempotency-Key")}
		next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), callKey{}, c)))
	})
}

var errNoToken = wire.Errorf(wire.CodeUnauthenticated, "missing token: send the header Authorization: Bearer TOKEN")

// bounded refuses a call that cannot mean anything, holds others to their time, and makes their errors those
// of Connect.
func bounded(next connect.UnaryFunc) connect.UnaryFunc {
	return func(ctx context.Context, r connect.AnyRequest) (connect.AnyResponse, error) {
		ctx, cancel := context.WithTimeout(ctx, Within)
		defer cancel()
		err := incomplete(r.Any().(proto.Message).ProtoReflect())
		if err != nil {
			return nil, refusal(ctx, err)
		}
		answer, err := next(ctx, r)
		if err != nil {
			return nil, refusal(ctx, err)
		}
		if ctx.Value(callKey{}).(*call).replayed.Load() {
			answer.Header().Set("Idempotent-Replayed", "true")
		}
		return answer, nil
	}
}

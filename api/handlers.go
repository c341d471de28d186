package api

import (
	"context"
	"net/http"
	"sync"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"

	"github.com/starling-im/starling/internal/gateway/apiv1"
)

// callHandlers returns the handlers of all calls. They take milliseconds to build and keep no state, so
// a process shares them.
var callHandlers = sync.OnceValue(func() http.Handler {
	options := handlerOptions()
	calls := http.NewServeMux()
	for path, method := range apiv1.Methods(service{}) {
		calls.Handle(path, unaryHandler(path, method, options))
	}
	calls.Handle(readStreamPath, readStreamHandler(options))
	return calls
})

// anyMessage wraps each request and response, so that all unary calls share one instantiation of
// Connect's generic code. Only this package's codecs and interceptor see it.
type anyMessage struct{ proto.Message }

func unaryHandler(path string, method apiv1.Method, options []connect.HandlerOption) http.Handler {
	requestType := method.Request.ProtoReflect().Type()
	newRequest := func(_ connect.Spec, m any) error {
		m.(*anyMessage).Message = requestType.New().Interface()
		return nil
	}
	serve := func(ctx context.Context, request *anyMessage) (*anyMessage, error) {
		response, err := method.Call(ctx, request.Message)
		return &anyMessage{response}, err
	}
	return connect.NewUnaryHandlerSimple(path, serve, connect.WithRequestInitializer(newRequest), connect.WithHandlerOptions(options...))
}

package apiv1

import (
	"context"

	"google.golang.org/protobuf/proto"
)

// A Method is a unary RPC of a Server, without its static types.
type Method struct {
	// Request is a nil pointer of the request's type.
	Request proto.Message
	// Call runs the RPC. It panics if the request has another type.
	Call func(context.Context, proto.Message) (proto.Message, error)
}

func method[Request, Response proto.Message](call func(context.Context, Request) (Response, error)) Method {
	var request Request
	return Method{request, func(ctx context.Context, m proto.Message) (proto.Message, error) { return call(ctx, m.(Request)) }}
}

package api

import (
	"context"

	"google.golang.org/protobuf/proto"
)

// Invoke calls a method without HTTP, with the same checks, retries and time limit as the
// handler of New. method is a method expression, such as apiv1.RoomServiceHandler.GetRoom.
// Errors are *wire.Error.
func Invoke[Service any, Request proto.Message, Response any](ctx context.Context, caller Caller, method func(Service, context.Context, Request) (Response, error), request Request) (response Response, err error) {
	if err := incomplete(request.ProtoReflect()); err != nil {
		return response, err
	}
	ctx, cancel := context.WithTimeout(ctx, Within)
	defer cancel()
	return method(any(service{}).(Service), context.WithValue(ctx, callKey{}, &call{Caller: caller}), request)
}

package api

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"connectrpc.com/connect"

	apiv1 "github.com/starling-im/starling/api/v1"
)

func TestEveryCallHasAHandler(t *testing.T) {
	for _, path := range paths() {
		if _, pattern := callHandlers().(*http.ServeMux).Handler(httptest.NewRequest("POST", path, nil)); pattern != path {
			t.Errorf("%s has no handler", path)
		}
	}
}

// typeRecorder is a codec and an interceptor that records the types of the messages.
type typeRecorder struct {
	strictJSON
	seen []string
}

func (r *typeRecorder) record(m any) { r.seen = append(r.seen, fmt.Sprintf("%T", m)) }

func (r *typeRecorder) Marshal(m any) ([]byte, error) {
	r.record(m)
	return r.strictJSON.Marshal(m)
}

func (r *typeRecorder) Unmarshal(b []byte, m any) error {
	r.record(m)
	return r.strictJSON.Unmarshal(b, m)
}

func (r *typeRecorder) intercept(next connect.UnaryFunc) connect.UnaryFunc {
	return func(ctx context.Context, request connect.AnyRequest) (connect.AnyResponse, error) {
		r.record(request.(*connect.Request[apiv1.ListCostsRequest]).Msg)
		response, err := next(ctx, request)
		if err == nil {
			r.record(response.(*connect.Response[apiv1.ListCostsResponse]).Msg)
		}
		return response, err
	}
}

func (r *typeRecorder) option() connect.Option {
	return connect.WithOptions(connect.WithCodec(r), connect.WithInterceptors(connect.UnaryInterceptorFunc(r.intercept)))
}

type noCosts struct{}

func (noCosts) ListCosts(context.Context, *apiv1.ListCostsRequest) (*apiv1.ListCostsResponse, error) {
	return &apiv1.ListCostsResponse{}, nil
}

func TestPublicStubsPassTypedMessages(t *testing.T) {
	atClient, atServer := &typeRecorder{strictJSON: "json"}, &typeRecorder{strictJSON: "json"}
	_, handler := apiv1.NewCostServiceHandler(noCosts{}, atServer.option())
	server := httptest.NewServer(handler)
	_, err := apiv1.NewCostServiceClient(server.Client(), server.URL, atClient.option()).ListCosts(t.Context(), &apiv1.ListCostsRequest{})
	server.Close()
	if err != nil {
		t.Fatal(err)
	}
	const request, response = "*apiv1.ListCostsRequest", "*apiv1.ListCostsResponse"
	want := []string{request, request, response, response}
	if !slices.Equal(atClient.seen, want) || !slices.Equal(atServer.seen, want) {
		t.Errorf("the client saw %v and the server %v, want %v", atClient.seen, atServer.seen, want)
	}
}

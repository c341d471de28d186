package api

import (
	"context"
	"fmt"
	"net/http"
	"slices"

	"connectrpc.com/connect"
	"connectrpc.com/grpchealth"
	"connectrpc.com/grpcreflect"
)

// WithDiscovery adds gRPC server reflection and grpc.health.v1 to the handler of New.
// Like /openapi.json and /healthz, they need no token. Every service is serving while
// ready returns true.
func WithDiscovery(calls http.Handler, ready func() bool) http.Handler {
	names := []string{grpchealth.HealthV1ServiceName}
	for _, s := range services() {
		names = append(names, string(s.FullName()))
	}
	reflector, limit := grpcreflect.NewStaticReflector(names...), connect.WithReadMaxBytes(maxDiscoveryBytes)
	mux := http.NewServeMux()
	mux.Handle(grpcreflect.NewHandlerV1(reflector, limit))
	mux.Handle(grpcreflect.NewHandlerV1Alpha(reflector, limit))
	mux.Handle(grpchealth.NewHandler(health{names, ready}, limit))
	mux.Handle("/", calls)
	return mux
}

// maxDiscoveryBytes limits a reflection or health request, which holds one name.
const maxDiscoveryBytes = 4 << 10

type health struct {
	services []string
	ready    func() bool
}

// Check implements grpchealth.Checker. The empty service name stands for the node.
func (h health) Check(_ context.Context, r *grpchealth.CheckRequest) (*grpchealth.CheckResponse, error) {
	switch {
	case r.Service != "" && !slices.Contains(h.services, r.Service):
		return nil, connect.NewError(connect.CodeNotFound, fmt.Errorf("unknown service %q", r.Service))
	case h.ready():
		return &grpchealth.CheckResponse{Status: grpchealth.StatusServing}, nil
	}
	return &grpchealth.CheckResponse{Status: grpchealth.StatusNotServing}, nil
}

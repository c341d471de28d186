package api

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"connectrpc.com/connect"
	"connectrpc.com/grpcreflect"
)

func TestReflection(t *testing.T) {
	server := httptest.NewUnstartedServer(WithDiscovery(http.NotFoundHandler(), nil))
	server.EnableHTTP2 = true
	server.StartTLS()
	defer server.Close()
	stream := grpcreflect.NewClient(server.Client(), server.URL, connect.WithGRPC()).NewStream(t.Context())
	defer stream.Close()
	services, err := stream.ListServices()
	if err != nil || !slices.Contains(services, "starling.api.v1.RoomService") || !slices.Contains(services, "grpc.health.v1.Health") {
		t.Fatalf("services: %v, %v", services, err)
	}
	for _, name := range services {
		if _, err := stream.FileContainingSymbol(name); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestHealth(t *testing.T) {
	for _, c := range []struct {
		service string
		ready   bool
		want    string
	}{
		{"", true, `SERVING"`}, {"starling.api.v1.RoomService", true, `SERVING"`}, {"", false, `NOT_SERVING"`}, {"other", true, `"not_found"`},
	} {
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/grpc.health.v1.Health/Check", strings.NewReader(`{"service":"`+c.service+`"}`))
		r.Header.Set("Content-Type", "application/json")
		WithDiscovery(http.NotFoundHandler(), func() bool { return c.ready }).ServeHTTP(w, r)
		if got := w.Body.String(); !strings.Contains(got, c.want) || c.ready && strings.Contains(got, "NOT_") {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

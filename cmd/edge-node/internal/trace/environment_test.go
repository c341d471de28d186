package trace

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"encoding/hex"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/tracing"
)

// variables parses "NAME=value ...". A name that starts with "_" belongs to the OTLP exporter.
func variables(list string) func(string) string {
	env := map[string]string{}
	for entry := range strings.FieldsSeq(list) {
		name, value, _ := strings.Cut(entry, "=")
		if name[0] == '_' {
			name = "EXPORTER_OTLP" + name
		}
		env["OTEL_"+name] = value
	}
	return func(name string) string { return env[name] }
}

func TestCollectorOf(t *testing.T) {
	for _, c := range []struct{ configured, env, addr, warning string }{
		{"", "", "", ""},
		{"", "_ENDPOINT=http://a:4318", "http://a:4318/v1/traces", ""},
		{"", "_ENDPOINT=https://a/otlp/", "https://a/otlp/v1/traces", ""},
		{"", "_ENDPOINT=http://a:4318 _TRACES_ENDPOINT=http://b/own", "http://b/own", ""},
		{"", "_TRACES_ENDPOINT=http://b", "http://b", ""},
		{"http://c:4318", "_ENDPOINT=http://a:4318 _TRACES_ENDPOINT=http://b/own", "http://c:4318/v1/traces", ""},
		{"", "_ENDPOINT=a:4317", "", "traces are not exported: invalid OTEL_EXPORTER_OTLP_ENDPOINT"},
		{"", "_ENDPOINT=a:4317 SDK_DISABLED=TRUE", "", ""},
		{"http://c", "SDK_DISABLED=true", "", ""},
		{"http://c", "SDK_DISABLED=1", "http://c/v1/traces", "OTEL_SDK_DISABLED"},
		{"http://c", "TRACES_EXPORTER=none", "", ""},
		{"", "TRACES_EXPORTER=zipkin,otlp", "http://localhost:4318/v1/traces", "zipkin"},
		{"", "_ENDPOINT=a:4317 _PROTOCOL=grpc", "https://a:4317" + grpcPath, ""},
		{"", "_ENDPOINT=a:4317 _PROTOCOL=GRPC _INSECURE=true", "http://a:4317" + grpcPath, ""},
		{"", "_ENDPOINT=http://a:4317", "http://a:4317/v1/traces", "usual port of OTLP/gRPC"},
		{"http://c", "_PROTOCOL=udp", "http://c/v1/traces", "OTEL_EXPORTER_OTLP_PROTOCOL"},
		{"http://c", "_HEADERS=key=password%zz", "http://c/v1/traces", "OTEL_EXPORTER_OTLP_HEADERS: entry 1"},
		{"http://c", "_HEADERS=key=password%0A", "http://c/v1/traces", "OTEL_EXPORTER_OTLP_HEADERS: entry 1"},
		{"http://c", "_TIMEOUT=5s", "http://c/v1/traces", "milliseconds"},
		{"http://c", "TRACES_SAMPLER=traceidratio TRACES_SAMPLER_ARG=2", "http://c/v1/traces", "from 0 to 1"},
		{"http://c", "_CERTIFICATE=missing.pem", "", "cannot read OTEL_EXPORTER_OTLP_CERTIFICATE"},
		{"http://c", "_CLIENT_KEY=missing.pem", "", "cannot load"},
	} {
		collector, warnings := CollectorOf(c.configured, variables(c.env))
		addr, warned := "", strings.Join(warnings, "\n")
		if collector != nil {
			addr = collector.Addr
		}
		if addr != c.addr || !strings.Contains(warned, c.warning) || (warned == "") != (c.warning == "") || strings.Contains(warned, "password") {
			t.Errorf("%+v: got %q with warnings %q", c, addr, warned)
		}
	}
}

var oneTrace = []tracing.Traced{{Trace: "0102030405060708090a0b0c0d0e0f10", Hops: []admin.TraceHop{
	{Node: "fra-1", Region: "fra", What: "apply", Message: "m", Room: "lobby", Arrived: start, Left: start + 5},
}}}

// export sends oneTrace to a handler, and returns the exporter's error. The server supports TLS or
// unencrypted HTTP/2, but not both.
func export(t *testing.T, env string, useTLS bool, handler http.HandlerFunc) error {
	t.Helper()
	server := httptest.NewUnstartedServer(handler)
	defer server.Close()
	if useTLS {
		server.EnableHTTP2 = true
		server.StartTLS()
		ca := filepath.Join(t.TempDir(), "ca.pem")
		if err := os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600); err != nil {
			t.Fatal(err)
		}
		env += " _CERTIFICATE=" + ca
	} else {
		server.Config.Protocols = new(http.Protocols)
		server.Config.Protocols.SetUnencryptedHTTP2(true)
		server.Start()
	}
	c, warnings := CollectorOf("", variables(env+" _ENDPOINT="+server.URL))
	if len(warnings) > 0 {
		t.Fatal(warnings)
	}
	return c.Take(t.Context(), oneTrace)
}

func TestExportOptions(t *testing.T) {
	const env = "_COMPRESSION=gzip _HEADERS=key=all _TRACES_HEADERS=key=a%20b SERVICE_NAME=chat RESOURCE_ATTRIBUTES=service.name=x,team=a%2Cb"
	var body []byte
	err := export(t, env, true, func(w http.ResponseWriter, r *http.Request) {
		unzipped, err := gzip.NewReader(r.Body)
		if err != nil || r.Header.Get("Content-Encoding") != "gzip" || r.Header.Get("Key") != "a b" {
			http.Error(w, fmt.Sprint(r.Header, err), http.StatusBadRequest)
			return
		}
		body, _ = io.ReadAll(unzipped)
	})
	for key, value := range map[string]string{"service.name": "chat", "team": "a,b", "service.instance.id": "fra-1"} {
		if want := fmt.Sprintf(`{"key":%q,"value":{"stringValue":%q}}`, key, value); err != nil || !bytes.Contains(body, []byte(want)) {
			t.Errorf("%s is missing from %s: %v", want, body, err)
		}
	}
	err = export(t, "_TIMEOUT=1", true, func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	if err == nil || !strings.Contains(err.Error(), "deadline exceeded") {
		t.Errorf("a collector that never answers: %v", err)
	}
}

// oneTraceProtobuf is oneTrace as the Python package opentelemetry-proto encodes it.
const oneTraceProtobuf = "0ab8010a540a150a0c636c6f75642e726567696f6e12050a036672610a1e0a13736572766963652e696e7374616e63652e696412070a056672612d310a1b0a0c73" +
	"6572766963652e6e616d65120b0a09656467652d6e6f646512600a0a0a08737461726c696e6712520a100102030405060708090a0b0c0d0e0f10120880c99a40cd" +
	"c1f15a2208303628e24a3addf82a056170706c793001390000b49376e2fa18418813b49376e2fa184a0f0a04726f6f6d12070a056c6f626279"

func TestExportProtocols(t *testing.T) {
	message, _ := hex.DecodeString(oneTraceProtobuf)
	framed := append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(message))), message...)
	for _, c := range []struct {
		protocol, contentType, status string
		useTLS                        bool
		want                          []byte
	}{
		{protocolProtobuf, "application/x-protobuf", "0", true, message},
		{protocolGRPC, "application/grpc", "0", true, framed},
		{protocolGRPC, "application/grpc", "0", false, framed},
		{protocolGRPC, "application/grpc", "16", false, framed},
	} {
		err := export(t, "_PROTOCOL="+c.protocol, c.useTLS, func(w http.ResponseWriter, r *http.Request) {
			if body, _ := io.ReadAll(r.Body); !bytes.Equal(body, c.want) || r.Header.Get("Content-Type") != c.contentType {
				t.Errorf("%s: got %v with body %x", c.protocol, r.Header, body)
			}
			w.Header().Set(http.TrailerPrefix+"Grpc-Status", c.status)
		})
		if (err == nil) != (c.status == "0") {
			t.Errorf("%s with gRPC status %s: %v", c.protocol, c.status, err)
		}
	}
}

func TestSampler(t *testing.T) {
	for env, want := range map[string][2]int{
		"":                          {1000, 1000},
		"TRACES_SAMPLER=always_off": {0, 0},
		"TRACES_SAMPLER=parentbased_traceidratio TRACES_SAMPLER_ARG=0.25": {200, 300},
	} {
		c, _ := CollectorOf("http://c", variables(env))
		n := 0
		for i := range 1000 {
			if c.sampled(fmt.Sprintf("%032x", i)) {
				n++
			}
		}
		if n < want[0] || n > want[1] {
			t.Errorf("%q exports %d of 1000 traces, want %v", env, n, want)
		}
	}
	if err := export(t, "TRACES_SAMPLER=always_off", true, http.NotFound); err != nil {
		t.Errorf("always_off sent a request: %v", err)
	}
}

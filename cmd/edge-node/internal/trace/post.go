package trace

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
)

const (
	exportTimeout = 10 * time.Second
	noTimeout     = time.Duration(math.MaxInt64)
	// maxResponse is the number of bytes read from a collector's response.
	maxResponse = 1 << 10
	grpcPath    = "/opentelemetry.proto.collector.trace.v1.TraceService/Export"
)

// post sends one export request.
func (c Collector) post(ctx context.Context, traces otlpTraces) error {
	body, header, err := c.encode(traces)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(c.timeout, exportTimeout))
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, c.Addr, bytes.NewReader(body))
	if err != nil {
		return err
	}
	maps.Copy(req.Header, c.Header)
	maps.Copy(req.Header, header)
	resp, err := cmp.Or(c.client, http.DefaultClient).Do(req)
	if err != nil {
		return fmt.Errorf("cannot reach the trace collector: %w", err)
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(io.LimitReader(resp.Body, maxResponse))
	if resp.StatusCode/100 != 2 {
		return fmt.Errorf("the collector at %s rejected the trace: %s %s", req.URL.Redacted(), resp.Status, bytes.TrimSpace(text))
	}
	// A gRPC response without a body has its status in the header.
	grpcField := func(name string) string { return cmp.Or(resp.Trailer.Get(name), resp.Header.Get(name)) }
	if status := grpcField("Grpc-Status"); c.protocol == protocolGRPC && status != "0" && len(text) < maxResponse {
		message, _ := url.PathUnescape(grpcField("Grpc-Message"))
		return fmt.Errorf("the collector at %s rejected the trace: gRPC status %q %s", req.URL.Host, status, message)
	}
	return nil
}

// encode returns the body of an export request, and the headers that describe it.
func (c Collector) encode(traces otlpTraces) (body []byte, header http.Header, err error) {
	header = http.Header{"Content-Type": {"application/x-protobuf"}}
	if c.protocol == protocolProtobuf || c.protocol == protocolGRPC {
		body = traces.protobuf()
	} else {
		header.Set("Content-Type", "application/json")
		if body, err = json.Marshal(traces); err != nil {
			return nil, nil, err
		}
	}
	encodingHeader, compressed := "Content-Encoding", byte(0)
	if c.protocol == protocolGRPC {
		header, encodingHeader = http.Header{"Content-Type": {"application/grpc"}, "Te": {"trailers"}}, "Grpc-Encoding"
	}
	if c.gzip {
		var buf bytes.Buffer
		w := gzip.NewWriter(&buf)
		_, _ = w.Write(body) // writes to a bytes.Buffer cannot fail
		_ = w.Close()
		body, compressed = buf.Bytes(), 1
		header.Set(encodingHeader, "gzip")
	}
	if c.protocol == protocolGRPC {
		body = append(binary.BigEndian.AppendUint32([]byte{compressed}, uint32(len(body))), body...)
	}
	return body, header, nil
}

// protobuf encodes an ExportTraceServiceRequest. The field numbers are those of opentelemetry-proto.
func (t otlpTraces) protobuf() (request []byte) {
	for _, r := range t.ResourceSpans {
		resourceSpans := appendField(nil, 1, appendAttributes(nil, 1, r.Resource.Attributes))
		for _, s := range r.ScopeSpans {
			scopeSpans := appendField(nil, 1, appendField(nil, 1, []byte(s.Scope.Name)))
			for _, span := range s.Spans {
				scopeSpans = appendField(scopeSpans, 2, span.protobuf())
			}
			resourceSpans = appendField(resourceSpans, 2, scopeSpans)
		}
		request = appendField(request, 1, resourceSpans)
	}
	return request
}

func (s otlpSpan) protobuf() (b []byte) {
	id := func(number protowire.Number, text string) {
		raw, _ := hex.DecodeString(text)
		b = appendField(b, number, raw)
	}
	timestamp := func(number protowire.Number, text string) {
		ns, _ := strconv.ParseUint(text, 10, 64)
		b = protowire.AppendFixed64(protowire.AppendTag(b, number, protowire.Fixed64Type), ns)
	}
	id(1, s.TraceID)
	id(2, s.SpanID)
	id(4, s.Parent)
	b = appendField(b, 5, []byte(s.Name))
	b = protowire.AppendVarint(protowire.AppendTag(b, 6, protowire.VarintType), uint64(s.Kind))
	timestamp(7, s.Start)
	timestamp(8, s.End)
	return appendAttributes(b, 9, s.Attributes)
}

func appendAttributes(b []byte, number protowire.Number, attributes []otlpAttribute) []byte {
	for _, a := range attributes {
		value := appendField(nil, 1, []byte(a.Value.String))
		b = appendField(b, number, appendField(appendField(nil, 1, []byte(a.Key)), 2, value))
	}
	return b
}

// appendField appends a length-delimited field, unless it is empty.
func appendField(b []byte, number protowire.Number, value []byte) []byte {
	if len(value) == 0 {
		return b
	}
	return protowire.AppendBytes(protowire.AppendTag(b, number, protowire.BytesType), value)
}

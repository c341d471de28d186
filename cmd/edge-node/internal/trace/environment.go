package trace

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"

	"github.com/starling-im/starling/internal/textfile"
)

// The OTLP transport protocols.
const (
	protocolJSON     = "http/json"
	protocolProtobuf = "http/protobuf"
	protocolGRPC     = "grpc"
)

// environment reads the OTEL_* variables as the OpenTelemetry specification defines them: an empty value
// counts as unset, names of options ignore case, and an invalid value causes a warning and is ignored.
type environment struct {
	getenv   func(string) string
	warnings []string
}

// CollectorOf returns the collector at the configured URL or, without one, the collector that the OTEL_*
// variables name. It returns nil if traces are not to be exported. Bad settings only cause warnings,
// because telemetry must not stop a node.
func CollectorOf(configured string, getenv func(string) string) (c *Collector, warnings []string) {
	e := &environment{getenv: getenv}
	if e.boolean("OTEL_SDK_DISABLED") {
		return nil, nil
	}
	enabled, explicit := e.exporter()
	if !enabled || !explicit && cmp.Or(configured, e.get(e.otlp("ENDPOINT"))) == "" {
		return nil, e.warnings
	}
	c, err := e.collector(configured)
	if err != nil {
		e.warnf("traces are not exported: %v", err)
	}
	return c, e.warnings
}

func (e *environment) collector(configured string) (*Collector, error) {
	c := &Collector{
		protocol: e.choice(e.otlp("PROTOCOL"), protocolJSON, protocolProtobuf, protocolGRPC),
		gzip:     e.choice(e.otlp("COMPRESSION"), "none", "gzip") == "gzip",
		timeout:  e.timeout(), Header: e.header(), resource: e.resource(), dropRatio: 1 - e.sampleRatio(),
	}
	var err error
	if c.Addr, err = e.endpoint(configured, c.protocol == protocolGRPC); err != nil {
		return nil, err
	}
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, ForceAttemptHTTP2: true, IdleConnTimeout: time.Minute}
	if transport.TLSClientConfig, err = e.tlsConfig(); err != nil {
		return nil, err
	}
	if c.protocol == protocolGRPC {
		transport.Protocols = new(http.Protocols)
		transport.Protocols.SetHTTP2(true)
		transport.Protocols.SetUnencryptedHTTP2(true)
	}
	c.client = &http.Client{Transport: transport}
	return c, nil
}

func (e *environment) get(name string) string { return strings.TrimSpace(e.getenv(name)) }

func (e *environment) warnf(format string, args ...any) {
	e.warnings = append(e.warnings, fmt.Sprintf(format, args...))
}

// otlp returns the name of the variable for an exporter option. The one for traces has precedence.
func (e *environment) otlp(option string) string {
	if name := "OTEL_EXPORTER_OTLP_TRACES_" + option; e.get(name) != "" {
		return name
	}
	return "OTEL_EXPORTER_OTLP_" + option
}

// choice returns a variable's value if it is allowed, and otherwise the first allowed value.
func (e *environment) choice(name string, allowed ...string) string {
	value := e.get(name)
	for _, a := range allowed {
		if value == "" || strings.EqualFold(value, a) {
			return a
		}
	}
	e.warnf("ignoring %s=%q: must be one of %s", name, value, strings.Join(allowed, ", "))
	return allowed[0]
}

func (e *environment) boolean(name string) bool { return e.choice(name, "false", "true") == "true" }

// exporter reports whether the OTLP exporter is enabled, and whether OTEL_TRACES_EXPORTER names it.
func (e *environment) exporter() (enabled, explicit bool) {
	enabled = true
	for name := range strings.SplitSeq(strings.ToLower(e.get("OTEL_TRACES_EXPORTER")), ",") {
		switch name = strings.TrimSpace(name); name {
		case "":
		case "otlp":
			explicit = true
		case "none":
			enabled = false
		default:
			e.warnf("ignoring %q in OTEL_TRACES_EXPORTER: must be otlp or none", name)
		}
	}
	return enabled || explicit, explicit
}

// endpoint returns the URL that export requests go to.
func (e *environment) endpoint(configured string, grpc bool) (string, error) {
	name := e.otlp("ENDPOINT")
	addr := cmp.Or(configured, e.get(name))
	switch {
	case configured != "" && !grpc:
		return OTLPAddr(configured)
	case addr == "" && grpc:
		addr = "http://localhost:4317"
	case addr == "":
		addr = "http://localhost:4318"
	case grpc && !strings.Contains(addr, "://") && e.boolean(e.otlp("INSECURE")):
		addr = "http://" + addr
	case grpc && !strings.Contains(addr, "://"):
		addr = "https://" + addr
	}
	u, err := url.Parse(addr)
	switch {
	case err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "":
		return "", fmt.Errorf("invalid %s %q: must be http[s]://host:port, or host:port with OTEL_EXPORTER_OTLP_PROTOCOL=grpc", name, addr)
	case grpc:
		u.Path, u.RawPath = grpcPath, ""
	case name == "OTEL_EXPORTER_OTLP_ENDPOINT":
		u = u.JoinPath(tracesPath)
	}
	if u.Port() == "4317" && !grpc {
		e.warnf("%s has the usual port of OTLP/gRPC: set OTEL_EXPORTER_OTLP_PROTOCOL=grpc, or use port 4318", name)
	}
	return u.String(), nil
}

func (e *environment) timeout() time.Duration {
	name := e.otlp("TIMEOUT")
	ms, err := strconv.ParseUint(e.get(name), 10, 31)
	switch {
	case err == nil && ms == 0:
		return noTimeout
	case err == nil:
		return time.Duration(ms) * time.Millisecond
	case e.get(name) != "":
		e.warnf("ignoring %s=%q: must be a number of milliseconds", name, e.get(name))
	}
	return exportTimeout
}

// pairs parses a list of key=value with percent-encoding. If one entry is invalid, it ignores the list.
// The warning omits the text, which may contain credentials.
func (e *environment) pairs(name string, valid func(key, value string) bool) map[string]string {
	all := map[string]string{}
	for i, entry := range strings.Split(e.get(name), ",") {
		if strings.TrimSpace(entry) == "" {
			continue
		}
		key, value, found := strings.Cut(entry, "=")
		key, keyErr := url.PathUnescape(strings.TrimSpace(key))
		value, valueErr := url.PathUnescape(strings.TrimSpace(value))
		if !found || errors.Join(keyErr, valueErr) != nil || !valid(key, value) {
			e.warnf("ignoring %s: entry %d must be key=value, with a percent-encoded value", name, i+1)
			return nil
		}
		all[key] = value
	}
	return all
}

func (e *environment) header() http.Header {
	header := http.Header{}
	for key, value := range e.pairs(e.otlp("HEADERS"), func(key, value string) bool {
		return httpguts.ValidHeaderFieldName(key) && httpguts.ValidHeaderFieldValue(value)
	}) {
		header.Set(key, value)
	}
	return header
}

func (e *environment) resource() map[string]string {
	resource := map[string]string{}
	maps.Copy(resource, e.pairs("OTEL_RESOURCE_ATTRIBUTES", func(key, _ string) bool { return key != "" }))
	if name := e.get("OTEL_SERVICE_NAME"); name != "" {
		resource["service.name"] = name
	}
	return resource
}

// sampleRatio returns the share of traces to export. Every trace starts in the cluster, so a
// parent-based sampler acts like its root sampler.
func (e *environment) sampleRatio() float64 {
	sampler := e.choice("OTEL_TRACES_SAMPLER",
		"parentbased_always_on", "parentbased_always_off", "parentbased_traceidratio", "always_on", "always_off", "traceidratio")
	switch arg := e.get("OTEL_TRACES_SAMPLER_ARG"); {
	case strings.HasSuffix(sampler, "always_off"):
		return 0
	case strings.HasSuffix(sampler, "traceidratio") && arg != "":
		if ratio, err := strconv.ParseFloat(arg, 64); err == nil && ratio >= 0 && ratio <= 1 {
			return ratio
		}
		e.warnf("ignoring OTEL_TRACES_SAMPLER_ARG=%q: must be a number from 0 to 1", arg)
	}
	return 1
}

func (e *environment) tlsConfig() (*tls.Config, error) {
	config := &tls.Config{}
	if name := e.otlp("CERTIFICATE"); e.get(name) != "" {
		text, err := textfile.ReadPEM(e.get(name))
		if err != nil {
			return nil, fmt.Errorf("cannot read %s: %w", name, err)
		}
		if config.RootCAs = x509.NewCertPool(); !config.RootCAs.AppendCertsFromPEM(text) {
			return nil, fmt.Errorf("invalid %s %q: the file contains no PEM certificate", name, e.get(name))
		}
	}
	if cert, key := e.otlp("CLIENT_CERTIFICATE"), e.otlp("CLIENT_KEY"); e.get(cert) != "" || e.get(key) != "" {
		pair, err := tls.LoadX509KeyPair(e.get(cert), e.get(key))
		if err != nil {
			return nil, fmt.Errorf("cannot load %s and %s: %w", cert, key, err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return config, nil
}

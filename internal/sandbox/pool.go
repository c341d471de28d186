package sandbox

import (
	"context"
	"io"
	"log/slog"

	"github.com/starling-im/starling/internal/metric"
)

// Config configures a Pool.
type Config struct {
	// Command starts the worker: a program that calls ServeWorker. If nil, guests run in this process.
	Command []string
	// CacheDir, if set, keeps the compiled JavaScript engine. Apps' code is never stored there.
	CacheDir string
	Log      *slog.Logger
}

// Pool runs guests. Use New, then Run.
type Pool struct{ cfg Config }

// New returns a pool. The worker starts on first use.
func New(cfg Config) *Pool { return &Pool{cfg: cfg} }

var errNoEngine = &Error{Unavailable, "the function engine is not available"}

// Run supervises the worker until ctx ends.
func (p *Pool) Run(ctx context.Context) error { <-ctx.Done(); return nil }

// Collect reports the pool's metrics.
func (p *Pool) Collect(metric.Sink) {}

// Build checks an uploaded file, and returns the code to store and what it exports.
func (p *Pool) Build(ctx context.Context, app, filename string, source []byte) (kind Kind, code []byte, info Info, err error) {
	return "", nil, Info{}, errNoEngine
}

// Warm compiles a module and starts an instance, so that the first call is fast.
func (p *Pool) Warm(ctx context.Context, app, function string, m Module) error { return errNoEngine }

// Call calls an export. ctx bounds the elapsed time.
func (p *Pool) Call(ctx context.Context, c Call) (Result, error) { return Result{}, errNoEngine }

// ServeWorker runs guests for the pool at the other end of in and out, until in ends.
func ServeWorker(in io.Reader, out io.Writer) error { return errNoEngine }

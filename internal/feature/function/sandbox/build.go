package sandbox

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"path"
	"strings"
	"time"

	"github.com/starling-im/starling/internal/feature/function/jsbundle"
	"github.com/starling-im/starling/internal/feature/function/sandbox/guest"
)

// The limits of builds.
const (
	maxBuilds        = 2  // at once; each app has one
	maxWaitingBuilds = 32 // per app
	buildTimeout     = time.Minute
	buildHeapBytes   = 512 << 20
	maxFilenameBytes = 1024
	// buildProcessBytes is enforced by the node. It includes the guest's memory and machine code.
	buildProcessBytes = 2 * buildHeapBytes
)

// Build checks an uploaded file, and returns the code to store and what it exports.
// A WASI module is returned unchanged. JavaScript and TypeScript must have no imports.
//
// Each build has a worker of its own, because parsers and compilers cannot be interrupted or
// metered. A file that exhausts one harms no running function, and is never deployed.
func (p *Pool) Build(ctx context.Context, app, filename string, source []byte) (kind Kind, code []byte, info Info, err error) {
	switch {
	case len(source) > MaxModuleBytes:
		return "", nil, Info{}, guest.Errorf(Invalid, "the file has %d bytes; the limit is %d", len(source), MaxModuleBytes)
	case len(filename) > maxFilenameBytes:
		return "", nil, Info{}, guest.Errorf(Invalid, "the file name has %d bytes; the limit is %d", len(filename), maxFilenameBytes)
	}
	if p.builds.acquire(ctx, app) != nil {
		return "", nil, Info{}, guest.Errorf(Busy, "too many functions are being built on this node; try again")
	}
	defer p.builds.release(app)
	done, err := p.buildInWorker(ctx, app, filename, source)
	if err != nil {
		return "", nil, Info{}, err
	}
	if err := json.Unmarshal(done.fields[4], &info); err != nil {
		return "", nil, Info{}, guest.Errorf(Unavailable, "the function worker sent a malformed answer: %v", err)
	}
	if kind, code = Kind(done.text(3)), done.fields[2]; kind == Wasm {
		code = source
	}
	return kind, code, info, nil
}

func (p *Pool) buildInWorker(parent context.Context, app, filename string, source []byte) (*frame, error) {
	ctx, cancel := context.WithTimeout(parent, buildTimeout)
	defer cancel()
	s := p.startSession(ctx, buildHeapBytes)
	defer s.close()
	if s.pid != 0 {
		s.tasks.Go(func() { s.end(watchMemory(s.ctx, s.pid, p.buildBytes)) })
	}
	if err := s.waitReady(); err != nil {
		return nil, guest.Errorf(Unavailable, "cannot start the function worker: %v", err)
	}
	done, err := s.request(ctx, nil, frameBuild, []byte(app), []byte(filename), source)
	switch {
	case err == nil:
		return done, nil
	case parent.Err() != nil:
		return nil, guest.Errorf(Timeout, "the time ran out while the function was being built")
	case ctx.Err() != nil:
		return nil, guest.Errorf(Invalid, "building the function took more than %v: it is too complex, or the node is overloaded", buildTimeout)
	case done == nil:
		return nil, guest.Errorf(Invalid, "the function is too complex: its build failed, perhaps at the limit of %d MiB of memory (%v)", buildHeapBytes>>20, s.cause())
	}
	return nil, err
}

// build serves frameBuild.
func (j *job) build(filename string, source []byte) ([][]byte, error) {
	kind, code := Wasm, source
	if !bytes.HasPrefix(source, []byte("\x00asm")) && !strings.EqualFold(path.Ext(filename), ".wasm") {
		var err error
		if code, err = jsbundle.Transform(filename, source); err != nil {
			return nil, guest.Errorf(Invalid, "%v", err)
		}
		if kind = JavaScript; len(code) > MaxModuleBytes {
			return nil, guest.Errorf(Invalid, "the code and its source map have %d bytes; the limit is %d", len(code), MaxModuleBytes)
		}
	}
	program, err := j.worker.compile(j.app, kind, code)
	if err != nil {
		return nil, err
	}
	defer program.Close()
	in := program.NewInstance(func(int) bool { return true })
	defer in.Close()
	if err := in.Start(j.ctx, silent{}); err != nil {
		return nil, err
	}
	info, err := in.Describe(j.ctx, silent{})
	if err != nil {
		return nil, err
	}
	encoded, err := json.Marshal(info)
	if err != nil || len(encoded) > MaxOutputBytes {
		return nil, guest.Errorf(Invalid, "the module's exports are not JSON of at most %d bytes", MaxOutputBytes)
	}
	if kind == Wasm {
		code = nil // the pool has it
	}
	return [][]byte{code, []byte(kind), encoded}, nil
}

// silent is the Env of a build.
type silent struct{}

// Host implements guest.Env.
func (silent) Host(op string, _ []byte) ([]byte, error) {
	if op == "log" {
		return nil, nil
	}
	return nil, errors.New(op + " is not available here")
}

// Pause implements guest.Env.
func (silent) Pause() {}

package sandbox

import (
	"context"
	"errors"
	"time"

	"github.com/starling-im/starling/internal/feature/function/sandbox/guest"
)

// freeStartSteps is the part of starting an instance that is not counted, since the app does not
// decide when that happens. It covers the engine and ordinary top-level code.
const freeStartSteps = 2_000_000

var (
	errAppMemory = guest.Errorf(Busy, "the app's running functions use all the memory that they may have on this node")
	errNoTurn    = guest.Errorf(Busy, "the time ran out before the function could start")
	errCompiling = guest.Errorf(Busy, "the time ran out while the function was being loaded and compiled")
	// errAbandoned ends the loading of a program whose job was canceled. Other jobs then load it themselves.
	errAbandoned = errors.New("abandoned")
)

// job is one request in the worker. It implements guest.Env.
type job struct {
	worker  *worker
	request *frame
	id      uint64
	app     string
	ctx     context.Context
	cancel  context.CancelFunc
	answers chan *frame

	computing bool          // it holds a slot of worker.cpu
	queued    time.Duration // spent waiting for one, or for the program
	started   bool          // it started an instance
	usage     Result
}

// call serves frameCall and frameWarm.
func (j *job) call(f *frame) (output []byte, err error) {
	cache := j.worker.cache
	arrived := time.Now()
	p, err := j.program(programKey{j.app, Kind(f.text(2)), f.text(3)})
	j.queued = time.Since(arrived)
	if err != nil {
		return nil, err
	}
	defer cache.unpin(p)
	// The slot comes first, so that a burst of short calls shares a few instances.
	if j.resume(); !j.computing {
		return nil, errNoTurn
	}
	defer j.suspend()
	in, isNew := cache.take(p, f.text(1))
	if in == nil {
		return nil, errAppMemory
	}
	defer cache.put(in)
	if j.started = isNew; isNew {
		err := in.Start(j.ctx, j)
		j.usage.Ran = in.Steps() > 0
		j.usage.Steps = max(in.Steps(), freeStartSteps) - freeStartSteps
		if err != nil {
			return nil, err
		}
	}
	if f.kind == frameWarm {
		return nil, nil
	}
	begin, queuedBefore := time.Now(), j.queued
	output, err = in.Call(j.ctx, j, f.text(4), f.fields[5], f.fields[6], f.number(7))
	micros := max(1, (time.Since(begin) - (j.queued - queuedBefore)).Microseconds())
	j.usage.Ran = true
	j.usage.Steps += in.Steps()
	j.usage.MemoryByteMillis = uint64(in.MemoryBytes()) * uint64(micros) / 1000
	return output, err
}

// program returns a pinned program, and loads it if necessary.
func (j *job) program(key programKey) (*program, error) {
	cache := j.worker.cache
	for j.ctx.Err() == nil {
		p, isNew := cache.pin(key)
		if p == nil {
			return nil, errAppMemory
		}
		if isNew {
			j.load(p)
		}
		err := errAbandoned
		select {
		case <-p.ready:
			err = p.err
		case <-j.ctx.Done():
		}
		if err == nil {
			return p, nil
		}
		if cache.unpin(p); err != errAbandoned {
			return nil, err
		}
	}
	return nil, errCompiling
}

// load fetches a program's code and starts to compile it. Compiling goes on if the job ends,
// or a module that takes longer than one call may would never be ready.
func (j *job) load(p *program) {
	w := j.worker
	code, err := j.ask(frameLoad)
	size := guest.WasmBytes(len(code))
	if p.key.kind == JavaScript {
		size = guest.ScriptBytes(len(code))
	}
	switch {
	case j.ctx.Err() != nil:
		w.cache.loaded(p, nil, errAbandoned)
	case err != nil:
		w.cache.loaded(p, nil, guest.Errorf(Unavailable, "cannot load the function's code: %v", err))
	case !w.cache.reserve(j.app, &p.bytes, size):
		w.cache.loaded(p, nil, errAppMemory)
	default:
		w.cache.repin(p)
		w.tasks.Go(func() {
			defer w.cache.unpin(p)
			compiled, err := w.compile(j.app, p.key.kind, code)
			w.beforeGuests()
			w.cache.loaded(p, compiled, err)
		})
	}
}

func (w *worker) compile(app string, kind Kind, code []byte) (*guest.Program, error) {
	if kind == JavaScript {
		return guest.NewScript(code, w.cacheDir)
	}
	_ = w.compiles.acquire(context.Background(), app) // it cannot fail; the cache's budget bounds the waiters
	defer w.compiles.release(app)
	return guest.NewWasm(code)
}

// ask sends a question to the pool, and waits for the answer.
func (j *job) ask(kind frameType, fields ...[]byte) ([]byte, error) {
	j.worker.conn.send(kind, j.id, fields...)
	select {
	case f := <-j.answers:
		if f.kind == frameRefuse {
			return nil, errors.New(f.text(0))
		}
		return f.fields[0], nil
	case <-j.ctx.Done():
		return nil, j.ctx.Err()
	}
}

// Host implements guest.Env. The guest holds no slot while it waits.
func (j *job) Host(op string, args []byte) ([]byte, error) {
	j.suspend()
	defer j.resume()
	return j.ask(frameHost, []byte(op), args)
}

// Pause implements guest.Env.
func (j *job) Pause() {
	if j.computing {
		begin := time.Now()
		j.computing = j.worker.cpu.yield(j.ctx, j.app) == nil
		j.queued += time.Since(begin)
	}
}

// resume waits for a slot. It fails only if the job has ended, which stops the guest.
func (j *job) resume() {
	begin := time.Now()
	j.computing = j.ctx.Err() == nil && j.worker.cpu.acquire(j.ctx, j.app) == nil
	j.queued += time.Since(begin)
}

func (j *job) suspend() {
	if j.computing {
		j.worker.cpu.release(j.app)
	}
	j.computing = false
}

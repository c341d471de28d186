package sandbox

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/starling-im/starling/internal/feature/function/sandbox/guest"
)

const (
	// maxCompiles bounds the WASI modules that compile at once. Each app compiles one at a time.
	maxCompiles        = 2
	maxSpareGoroutines = 8
)

// worker runs guests for a pool.
type worker struct {
	conn     *conn
	cacheDir string
	// beforeGuests is called after a program is compiled, and before it runs.
	beforeGuests func()

	cache *cache
	// cpu has a slot for each guest that computes. An app gets at most half of them, so a
	// single app never makes another wait. When all are taken, guests take turns.
	cpu      *scheduler
	compiles *scheduler
	tasks    sync.WaitGroup
	next     chan *job // to a spare goroutine
	spare    atomic.Int32

	mu   sync.Mutex
	jobs map[uint64]*job
}

func cpuSlots() int { return max(2, runtime.GOMAXPROCS(0)) }

func newWorker(in io.Reader, out io.Writer) *worker {
	slots := cpuSlots()
	return &worker{
		beforeGuests: func() {}, conn: newConn(in, out), cache: newCache(), jobs: map[uint64]*job{}, next: make(chan *job),
		cpu: newScheduler(slots, slots/2, 0), compiles: newScheduler(maxCompiles, 1, 0),
	}
}

// serve answers requests until the input ends. It then cancels all jobs, but does not wait for them.
// setup applies a limit of the heap, and returns warnings for the node's log.
func (w *worker) serve(setup func(heapBytes uint64) []string) error {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	first, err := w.conn.receive()
	if err != nil {
		return err
	}
	if first.kind != frameSetup || first.number(0) != protocolVersion {
		return errors.New("the node runs another release than its function worker; restart the node")
	}
	w.cacheDir = first.text(1)
	warnings := setup(first.number(2))
	if reason := guest.Interpreted(); reason != "" {
		warnings = append(warnings, "functions are interpreted, which is up to 100 times slower: "+reason)
	}
	var fields [][]byte
	for _, warning := range warnings {
		fields = append(fields, []byte(warning))
	}
	w.conn.send(frameReady, 0, fields...)
	w.tasks.Go(func() { _ = w.conn.writeLoop(ctx.Done()) }) // if it fails, the input ends too
	for {
		f, err := w.conn.receive()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			err = w.dispatch(ctx, f)
		}
		if err != nil {
			return err
		}
	}
}

func (w *worker) dispatch(ctx context.Context, f *frame) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	j := w.jobs[f.id]
	switch f.kind {
	case frameCall, frameWarm, frameBuild:
		j = &job{worker: w, request: f, id: f.id, app: f.text(0), answers: make(chan *frame, 1)}
		j.ctx, j.cancel = context.WithCancel(ctx)
		w.jobs[f.id] = j
		select {
		case w.next <- j:
		default:
			w.tasks.Go(func() { w.runJobs(ctx, j) })
		}
	case frameCancel:
		if j != nil {
			j.cancel()
		}
	case frameAnswer, frameRefuse:
		if j != nil && len(j.answers) == 0 {
			j.answers <- f
		}
	case framePing:
		s := w.cache.stats()
		w.conn.send(framePong, 0, number(s.instances), number(s.programs), number(s.bytes))
	default:
		return fmt.Errorf("%w of type %d", errBadFrame, f.kind)
	}
	return nil
}

// runJobs runs a job, and then waits for others. Growing the stack of a new goroutine would
// take a tenth of a short call.
func (w *worker) runJobs(ctx context.Context, j *job) {
	for {
		w.run(j)
		if w.spare.Add(1) > maxSpareGoroutines {
			w.spare.Add(-1)
			return
		}
		select {
		case j = <-w.next:
			w.spare.Add(-1)
		case <-ctx.Done():
			return
		}
	}
}

func (w *worker) run(j *job) {
	f := j.request
	var fields [][]byte
	var err error
	if f.kind == frameBuild {
		fields, err = j.build(f.text(1), f.fields[2])
	} else {
		var output []byte
		output, err = j.call(f)
		fields = [][]byte{output, flag(j.usage.Ran), flag(j.started), number(j.usage.Steps), number(j.usage.MemoryByteMillis), number(uint64(j.queued))}
	}
	var kind, message []byte
	if err != nil {
		kind, message = []byte(KindOf(err)), []byte(err.Error())
	}
	w.conn.send(frameDone, j.id, append([][]byte{kind, message}, fields...)...)
	j.cancel()
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.jobs, j.id)
}

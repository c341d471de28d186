package sandbox

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"time"
)

const (
	// workerNice is the scheduling priority of a worker that runs guests. Under contention it gets
	// about a third of what the node gets, which is still enough for the checks that sends wait for.
	workerNice = 5
	// compilerNice is the priority of builds, and of a worker until its first program is compiled.
	// These take seconds of processor time, and at a lower priority would time out on a busy machine.
	compilerNice = 1
	// heapInterval is how often a worker checks its memory.
	heapInterval = 100 * time.Millisecond
	// maxReportBytes bounds what is kept of a worker's standard error.
	maxReportBytes = 300
)

// startChild starts the worker as a process that has nothing but three pipes.
func (s *session) startChild(command []string) error {
	cmd := exec.CommandContext(s.ctx, command[0], command[1:]...)
	cmd.Env = []string{}
	report := new(firstLine)
	cmd.Stderr = report
	isolate(cmd)
	in, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		_ = in.Close()
		return err
	}
	s.conn = newConn(out, in)
	started := make(chan error)
	s.tasks.Go(func() {
		// Linux kills the child when the thread that started it ends.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		err := cmd.Start()
		if started <- err; err != nil {
			return
		}
		_ = cmd.Wait() // ProcessState tells the same
		s.end(fmt.Errorf("%v%s", cmd.ProcessState, report))
	})
	if err := <-started; err != nil {
		return err
	}
	s.pid = cmd.Process.Pid
	return nil
}

// firstLine keeps the first line of a crash report. The rest could contain apps' data.
type firstLine struct{ data []byte }

// Write implements io.Writer.
func (l *firstLine) Write(p []byte) (int, error) {
	l.data = append(l.data, p[:min(len(p), maxReportBytes-len(l.data))]...)
	return len(p), nil
}

// String returns the line after a colon, or "".
func (l *firstLine) String() string {
	if line, _, _ := bytes.Cut(l.data, []byte("\n")); len(line) > 0 {
		return ": " + string(line)
	}
	return ""
}

// ServeWorker runs guests for the pool at the other end of in and out, until in ends or the
// process uses too much memory. It changes the priority and limits of the whole process, which
// must exit when it returns.
func ServeWorker(in io.Reader, out io.Writer) error {
	signal.Ignore(os.Interrupt) // a terminal sends it to the node too, which then ends the worker
	w := newWorker(pollable(in, out))
	w.beforeGuests = sync.OnceFunc(func() { _ = lowerPriority(workerNice) }) // the setup has warned of a failure
	// Go cannot preempt a guest. These threads keep the protocol and the compilers running beside them.
	runtime.GOMAXPROCS(cpuSlots() + maxCompiles + 1)
	ended := make(chan error, 2)
	go func() {
		ended <- w.serve(func(heapBytes uint64) (warnings []string) {
			go func() { ended <- limitHeap(heapBytes) }()
			if err := lowerPriority(compilerNice); err != nil {
				warnings = append(warnings, "functions run at the node's own priority: "+err.Error())
			}
			return warnings
		})
	}()
	return <-ended
}

// limitHeap returns once Go's memory exceeds a limit. Guests' memories lie outside it on Unix.
// A limit of the address space would not do: Go and the guests reserve far more than they use.
func limitHeap(limit uint64) error {
	debug.SetMemoryLimit(int64(limit / 4 * 3))
	samples := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	for ticker := time.NewTicker(heapInterval); ; <-ticker.C {
		metrics.Read(samples)
		if samples[0].Value.Uint64()-samples[1].Value.Uint64() > limit {
			return fmt.Errorf("the function worker exceeded its %d MiB of memory", limit>>20)
		}
	}
}

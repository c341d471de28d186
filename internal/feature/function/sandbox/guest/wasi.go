package guest

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/binary"
	"encoding/json"
	"strings"
	"time"

	"github.com/tetratelabs/wazero"
)

// This WASI has a clock, random numbers and a log. Unlike wazero's, it contains no code that
// could open a file or a socket, and it charges for its work.

const wasiName = "wasi_snapshot_preview1"

// WASI's error numbers.
const (
	errnoOK           = 0
	errnoBadFile      = 8
	errnoInvalid      = 28
	errnoNotSupported = 58
)

const (
	stdin, stdout, stderr = 0, 1, 2

	// maxLineBytes is where a line of output is split.
	maxLineBytes = 4 << 10
	// maxVectors bounds the buffers of a write, and the subscriptions of a poll.
	maxVectors = 1024
	// clockStep is the resolution of the clocks. A finer one would help timing attacks on other guests.
	clockStep = 100 * time.Microsecond
)

// fileFunctions lists the functions that need a file or a socket, with their parameters.
const fileFunctions = `fd_advise:iIIi fd_allocate:iII fd_close:i fd_datasync:i fd_fdstat_set_flags:ii fd_fdstat_set_rights:iII
	fd_filestat_get:ii fd_filestat_set_size:iI fd_filestat_set_times:iIIi fd_pread:iiiIi fd_prestat_get:ii fd_prestat_dir_name:iii
	fd_pwrite:iiiIi fd_readdir:iiiIi fd_renumber:ii fd_seek:iIii fd_sync:i fd_tell:ii path_create_directory:iii
	path_filestat_get:iiiii path_filestat_set_times:iiiiIIi path_link:iiiiiii path_open:iiiiiIIii path_readlink:iiiiii
	path_remove_directory:iii path_rename:iiiiii path_symlink:iiiii path_unlink_file:iii sock_accept:iii sock_recv:iiiiii
	sock_send:iiiii sock_shutdown:ii`

var le = binary.LittleEndian

func instantiateWASI(ctx context.Context, r wazero.Runtime) error {
	functions := []hostFunction{{"proc_exit", "i", "", (*Instance).exit}}
	add := func(name, params string, f func(*Instance, []uint64) uint64) {
		functions = append(functions, hostFunction{name, params, "i", func(in *Instance, stack []uint64) {
			in.charge(wasiCallSteps)
			stack[0] = f(in, stack)
		}})
	}
	always := func(errno uint64) func(*Instance, []uint64) uint64 {
		return func(*Instance, []uint64) uint64 { return errno }
	}
	for _, entry := range strings.Fields(fileFunctions) {
		name, params, _ := strings.Cut(entry, ":")
		add(name, params, always(errnoBadFile))
	}
	add("args_get", "ii", always(errnoOK))
	add("args_sizes_get", "ii", (*Instance).emptyList)
	add("environ_get", "ii", always(errnoOK))
	add("environ_sizes_get", "ii", (*Instance).emptyList)
	add("clock_res_get", "ii", (*Instance).clockResolution)
	add("clock_time_get", "iIi", (*Instance).clockTime)
	add("random_get", "ii", (*Instance).random)
	add("fd_fdstat_get", "ii", (*Instance).fileStatus)
	add("fd_read", "iiii", (*Instance).readFile)
	add("fd_write", "iiii", (*Instance).writeFile)
	add("poll_oneoff", "iiii", (*Instance).poll)
	add("proc_raise", "i", always(errnoNotSupported))
	add("sched_yield", "", always(errnoOK))
	return instantiate(ctx, r, wasiName, functions...)
}

func (in *Instance) exit(args []uint64) {
	in.flushOutput()
	if in.panicked != "" {
		in.stop(Errorf(Exception, "%s", in.panicked))
	}
	in.stop(Errorf(Exception, "the function exited with status %d", uint32(args[0])))
}

func (in *Instance) emptyList(args []uint64) uint64 {
	clear(in.view(args[0], 4))
	clear(in.view(args[1], 4))
	return errnoOK
}

func (in *Instance) clockResolution(args []uint64) uint64 {
	le.PutUint64(in.view(args[1], 8), uint64(clockStep))
	return errnoOK
}

func (in *Instance) clockTime(args []uint64) uint64 {
	const realTime, monotonic = 0, 1
	var now time.Duration
	switch uint32(args[0]) {
	case realTime:
		now = time.Duration(time.Now().UnixNano())
	case monotonic:
		now = time.Second + time.Since(in.created) // Go's runtime refuses a clock that reads 0
	default:
		return errnoInvalid
	}
	le.PutUint64(in.view(args[2], 8), uint64(now.Truncate(clockStep)))
	return errnoOK
}

func (in *Instance) random(args []uint64) uint64 {
	const chunk = sliceSteps * hostBytesPerStep
	for target := in.view(args[0], args[1]); len(target) > 0; {
		n := min(len(target), chunk)
		in.charge(n / hostBytesPerStep)
		_, _ = rand.Read(target[:n]) // never fails
		target = target[n:]
	}
	return errnoOK
}

func (in *Instance) fileStatus(args []uint64) uint64 {
	const characterDevice, mayRead, mayWrite = 2, 1 << 1, 1 << 6
	if uint32(args[0]) > stderr {
		return errnoBadFile
	}
	status := in.view(args[1], 24)
	clear(status)
	status[0], status[8] = characterDevice, mayRead|mayWrite
	return errnoOK
}

// readFile finds standard input empty.
func (in *Instance) readFile(args []uint64) uint64 {
	if uint32(args[0]) != stdin {
		return errnoBadFile
	}
	clear(in.view(args[3], 4))
	return errnoOK
}

func (in *Instance) writeFile(args []uint64) uint64 {
	file, count := uint32(args[0]), uint64(uint32(args[2]))
	if file != stdout && file != stderr {
		return errnoBadFile
	}
	if count > maxVectors {
		return errnoInvalid
	}
	written := 0
	for vectors := in.view(args[1], 8*count); len(vectors) > 0; vectors = vectors[8:] {
		data := in.view(uint64(le.Uint32(vectors)), uint64(le.Uint32(vectors[4:])))
		in.charge(1)
		in.write(file, data)
		written += len(data)
	}
	le.PutUint32(in.view(args[3], 4), uint32(written))
	return errnoOK
}

// write logs each line of output. The limits of the log bound it.
func (in *Instance) write(file uint32, data []byte) {
	line := &in.lines[file-stdout]
	for len(data) > 0 {
		part, _, complete := bytes.Cut(data[:min(len(data), maxLineBytes-len(*line))], []byte("\n"))
		*line, data = append(*line, part...), data[len(part):]
		if complete {
			data = data[1:]
		}
		if complete || len(*line) == maxLineBytes {
			in.logLine(file)
		}
	}
}

func (in *Instance) logLine(file uint32) {
	text, level := string(in.lines[file-stdout]), "info"
	in.lines[file-stdout] = in.lines[file-stdout][:0]
	if file == stderr {
		level = "error"
		// These are the words of Go and Rust.
		if strings.HasPrefix(text, "panic: ") || strings.HasPrefix(text, "fatal error: ") || strings.Contains(text, " panicked at ") {
			in.panicked = text
		}
	}
	args, _ := json.Marshal(map[string]string{"level": level, "text": text}) // strings always encode
	_, _ = in.host("log", args)
}

// flushOutput logs unfinished lines.
func (in *Instance) flushOutput() {
	for i, line := range in.lines {
		if len(line) > 0 {
			in.logLine(stdout + uint32(i))
		}
	}
}

// poll reports every subscription as ready at once, so nothing sleeps. An error would end Go's runtime.
func (in *Instance) poll(args []uint64) uint64 {
	const subscriptionBytes, eventBytes, clock = 48, 32, 0
	count := uint64(uint32(args[2]))
	if count == 0 || count > maxVectors {
		return errnoInvalid
	}
	in.charge(int(count))
	subscriptions, events := in.view(args[0], count*subscriptionBytes), in.view(args[1], count*eventBytes)
	for i := range count {
		subscription, event := subscriptions[i*subscriptionBytes:], events[i*eventBytes:][:eventBytes]
		userData, kind := le.Uint64(subscription), subscription[8]
		clear(event)
		le.PutUint64(event, userData)
		if event[10] = kind; kind != clock {
			event[8] = errnoNotSupported
		}
	}
	le.PutUint32(in.view(args[3], 4), uint32(count))
	return errnoOK
}

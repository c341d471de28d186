package starling

import (
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/connlimit"
	"github.com/starling-im/starling/internal/feature/bot/document"
	"github.com/starling-im/starling/internal/feature/function/sandbox"
	"github.com/starling-im/starling/internal/testkit/testhook"
)

// Env is what a node gets from the process that it runs in.
type Env struct {
	// Conn is the node's only UDP socket. Run closes it.
	Conn net.PacketConn
	// HTTP is the TCP port, or nil. It serves HTTP, and links to nodes that UDP
	// cannot reach. Run closes it.
	HTTP net.Listener
	// PlainHTTP is the port of Config.ListenHTTP, or nil. Run closes it.
	PlainHTTP net.Listener
	// DialTCP connects to other nodes when UDP is blocked or a proxy is
	// configured. If nil, links use UDP only.
	DialTCP func(ctx context.Context, addr string) (net.Conn, error)
	// Admin is the admin socket (see AdminSocket), or nil. Run closes it.
	Admin net.Listener
	// Transport fetches issuers' key sets and calls hooks. If nil, defaults are used.
	Transport http.RoundTripper
	// PrintMail, if set, receives the mails of apps without an email relay, including their
	// sign-in codes. It is for development, and must be safe for concurrent use.
	PrintMail io.Writer
	// Files is the process's limit of open files and sockets, or 0 for none.
	// TCP clients leave enough of them for the store and for other nodes.
	Files int
	// Memory is the bytes of memory that the node may use. It sets the default of Config.MaxSessions,
	// which is 50,000 if Memory is 0.
	Memory uint64
	// Short, if set, reports whether memory is low. New clients are then sent to other nodes.
	Short func() bool
	// NearlyShort, if set, reports whether memory is almost low. That sends away only the new
	// clients of an app that holds most of the sessions. It must not block.
	NearlyShort func() bool
	// Usage, if set, returns the CPU time that the process has used and the bytes of
	// memory that it holds, or 0 if unknown. Without it, the load history lacks both,
	// and a busy group collects commands for 25 ms even if there is CPU to spare.
	Usage func() (cpu time.Duration, memory uint64)
	// Broken, if set, is called once when the disk has failed, and must not
	// block. Run then returns the same error, unless a component is stuck in the
	// broken store; only ending the process helps then.
	Broken func(error)
	// Traces, if set, receives each hop of traced messages once.
	Traces func(context.Context, []Traced) error
	// FunctionWorker is the command line of the child process that runs apps'
	// functions: a program that only calls ServeFunctions. It starts on first use.
	// If nil, functions run in this process. They keep their limits, but run at the
	// node's priority and beside its keys, and a fault in the engine ends the node.
	// That suits tests and trusted code only.
	// The command also runs once for each document that is attached to a question
	// to a bot. If nil, bots read only images and plain text.
	FunctionWorker []string
	// FS holds the data. If nil, the operating system's file system is used.
	FS consensus.FS
	// Now reads the wall clock, and defaults to time.Now. No timeout depends on it.
	// The node does not follow a large jump until other nodes or an operator confirm it.
	Now     func() time.Time
	Log     *slog.Logger
	Version string
	// Hooks are for this module's tests. Programs leave them nil.
	Hooks *testhook.Hooks
}

// ServeFunctions is the body of the process that Env.FunctionWorker starts. Pass it standard
// input and output before reading any configuration, and exit when it returns. It lowers the
// priority of the whole process and limits its memory.
func ServeFunctions(in io.Reader, out io.Writer) error {
	if sandbox.IsTask() {
		return document.Serve(in, out)
	}
	return sandbox.ServeWorker(in, out)
}

// maxStoreFiles limits the files that the store keeps open.
const maxStoreFiles = 1000

// storeFiles, httpFiles and sessionFiles divide Env.Files. Each is 0 if there is no limit.
func (e Env) storeFiles() int { return min(e.Files/8, maxStoreFiles) }
func (e Env) httpFiles() int  { return min(e.Files/4, connlimit.MaxConnections) }

// sessionFiles leaves an eighth for attachments and for requests to other servers.
func (e Env) sessionFiles() int { return e.Files - e.storeFiles() - e.httpFiles() - e.Files/8 }

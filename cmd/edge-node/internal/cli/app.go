package cli

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"runtime/pprof"
	"strings"
	"sync"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/home"
)

// ProgramName is how the user called this program, if it can be called so.
func ProgramName() string {
	if strings.Contains(os.Args[0], "go-build") {
		return "go run ./cmd/edge-node"
	}
	return os.Args[0]
}

// Names of the cluster and the app that the dev command creates.
const (
	DevCluster = "dev"
	DevApp     = "demo"
)

// IsCanceled reports whether a context ended because somebody asked for it.
func IsCanceled(err error) bool { return errors.Is(err, context.Canceled) }

// ReadyPoll is the pause between two looks at a mesh that starts.
const ReadyPoll = 20 * time.Millisecond

// App is what all commands share: their surroundings and the flags of root.
type App struct {
	Stdin          io.Reader
	Stdout, Stderr io.Writer
	Started        bool // flags and arguments were fine
	waits          sync.Once

	Home        string
	Context     string
	Transport   string
	Data        string
	JSON        bool
	LogLevel    string
	Profile     string
	StopProfile func()
}

// Names of the groups of commands in the help.
const (
	GroupNodes = "nodes"
	GroupChat  = "chat"
	GroupMesh  = "mesh"
)

// Must is for what only a mistake in this program can break.
func Must(err error) {
	if err != nil {
		panic("edge-node: " + err.Error())
	}
}

func (a *App) HomeOrDefault() string {
	if a.Home != "" {
		return a.Home
	}
	dir, _ := home.Dir()
	return dir
}

var Transports = []string{client.QUIC, client.WebSocket}

var LogLevels = []string{"debug", "info", "warn", "error"}

func (a *App) Level() (slog.Level, error) {
	var l slog.Level
	if err := l.UnmarshalText([]byte(a.LogLevel)); err != nil {
		return l, Usagef("invalid --log-level %q: must be one of %s", a.LogLevel, strings.Join(LogLevels, ", "))
	}
	return l, nil
}

// StartProfile profiles the command, if that is asked for.
func (a *App) StartProfile() error {
	if a.Profile == "" {
		return nil
	}
	f, err := os.Create(a.Profile)
	if err != nil {
		return err
	}
	if err := pprof.StartCPUProfile(f); err != nil {
		return err
	}
	a.StopProfile = func() {
		pprof.StopCPUProfile()
		_ = f.Close()
	}
	return nil
}

// Logger logs to standard error.
func (a *App) Logger() *slog.Logger {
	l, _ := a.Level() // checked before the command began
	return slog.New(slog.NewTextHandler(a.Stderr, &slog.HandlerOptions{Level: l}))
}

package messenger

import (
	"context"
	"time"

	"github.com/starling-im/starling/client"
)

// The values of Config.Check.
const (
	CheckAll       = "all"
	CheckConnected = "connected"
	CheckNone      = "none"
)

// Config describes a run. The flags of "edge-node bench messenger" explain most fields.
type Config struct {
	// Dial opens the nth session, as a user or, if user is "", as the app's backend.
	Dial func(ctx context.Context, user string, n int) (*client.Client, error)
	// Progress receives a line at each step.
	Progress func(format string, args ...any)
	// Metrics has one function for each node, which returns its metrics in Prometheus' text format.
	Metrics []func(ctx context.Context) ([]byte, error)

	Name                      string // seeds all IDs and random choices
	Users, Connected, Devices int
	Mix                       []Class
	PopulateOnly, Populated   bool
	// Realistic repeats the community that the fields above describe as the rate rises, limits first
	// pushes, and measures the cost of a push.
	Realistic bool

	NoMembers, NoLists, NoMarks bool
	ConnectedSenders            bool
	MaxLiveMembers              int

	Rate, StartRate     float64 // messages per second; a Rate of 0 means to search
	WarmUp, Probe, Hold time.Duration
	Reconnect           bool
	Check               string
}

// Result is the outcome of Run.
type Result struct {
	Trial // the last one

	Mix              []Class `json:"mix"` // of each community
	FirstPage        Latency `json:"first_page"`
	ReconnectSeconds float64 `json:"reconnect_s,omitzero"`
	Checked          int     `json:"unread_counts_checked"`
	// Silent repeats the last trial with messages that cause no push. PushCPU is the difference, in ms per push.
	Silent  *Trial  `json:"silent,omitempty"`
	PushCPU float64 `json:"cpu_ms_per_push,omitzero"`
}

// Trial is the outcome of sending at one rate.
type Trial struct {
	Users     int `json:"users"` // of the communities that got messages
	Connected int `json:"connected"`

	Rate     float64 `json:"per_s"`
	Held     bool    `json:"held"` // every p99 was under its limit
	Messages int     `json:"messages"`
	Marks    int64   `json:"read_marks"`
	Pushes   int64   `json:"pushes"`
	Ack      Latency `json:"ack"`
	Delivery Latency `json:"delivery"`
	List     Latency `json:"list"`
	Push     Latency `json:"push"`
	// FirstPush has the pushes of messages that follow firstPushSilence in their room.
	FirstPush Latency `json:"first_push"`
	Cost      *Cost   `json:"cost,omitempty"` // nil unless all nodes show their metrics
}

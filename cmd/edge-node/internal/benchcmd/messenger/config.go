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
	Dial func(ctx context.Context, user string, n int) (*client.Client, error) `json:"-"`
	// Progress receives a line at each step.
	Progress func(format string, args ...any) `json:"-"`
	// CPUTime returns that of this process.
	CPUTime func() time.Duration `json:"-"`
	// Metrics has one function for each node, which returns its metrics in Prometheus' text format.
	Metrics []func(ctx context.Context) ([]byte, error) `json:"-"`
	// Save receives the raw results of each step.
	Save func(Record) error `json:"-"`
	// StartHost starts the ith of Hosts, with its share of the run.
	StartHost func(ctx context.Context, i int, cfg Config) (Host, error) `json:"-"`
	// NodeAddr, if set, makes mock devices listen on the interface that leads there, and not on loopback.
	NodeAddr string `json:"-"`

	// Hosts names the machines that share the rate. Each has its own communities. Without any, this
	// process generates the load.
	Hosts        []string `json:"hosts,omitempty"`
	Name         string   `json:"name"` // seeds all IDs and random choices
	Users        int      `json:"users"`
	Connected    int      `json:"connected"`
	Devices      int      `json:"devices"`
	Mix          []Class  `json:"mix"`
	PopulateOnly bool     `json:"populate_only"`
	Populated    bool     `json:"populated"`
	// Realistic repeats the community that the fields above describe as the rate rises, limits first
	// pushes, and measures the cost of a push.
	Realistic bool `json:"realistic"`

	NoMembers        bool `json:"no_members"`
	NoLists          bool `json:"no_lists"`
	NoMarks          bool `json:"no_marks"`
	ConnectedSenders bool `json:"connected_senders"`
	MaxLiveMembers   int  `json:"max_live_members"`

	Rate      float64       `json:"rate"` // messages per second; 0 means to search
	StartRate float64       `json:"start_rate"`
	WarmUp    time.Duration `json:"warm_up_ns"`
	Probe     time.Duration `json:"probe_ns"`
	Hold      time.Duration `json:"duration_ns"`
	Reconnect bool          `json:"reconnect"`
	Check     string        `json:"check"`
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

	Hosts []HostLoad `json:"hosts,omitempty"`
}

// HostLoad shows whether a load host, and not the cluster, has limited a trial.
type HostLoad struct {
	Host  string  `json:"host"`
	Cores float64 `json:"cores"`
	Lag   float64 `json:"start_lag_ms"` // see HostRecord
}

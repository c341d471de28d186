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

	Name                      string // seeds all IDs and random choices
	Users, Connected, Devices int
	Mix                       []Class
	PopulateOnly, Populated   bool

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

	Users            int     `json:"users"`
	Connected        int     `json:"connected"`
	Mix              []Class `json:"mix"`
	FirstPage        Latency `json:"first_page"`
	ReconnectSeconds float64 `json:"reconnect_s,omitzero"`
	Checked          int     `json:"unread_counts_checked"`
}

// Trial is the outcome of sending at one rate.
type Trial struct {
	Rate     float64 `json:"per_s"`
	Held     bool    `json:"held"` // every p99 was under its limit
	Messages int     `json:"messages"`
	Marks    int64   `json:"read_marks"`
	Pushes   int64   `json:"pushes"`
	Ack      Latency `json:"ack"`
	Delivery Latency `json:"delivery"`
	List     Latency `json:"list"`
	Push     Latency `json:"push"`
}

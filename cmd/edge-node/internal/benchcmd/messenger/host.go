package messenger

import (
	"context"
	"fmt"
	"slices"
	"time"
)

// A Host generates a share of the load. Its users share rooms only with each other, so it times each
// message from its send to its arrivals on one clock, and hosts need no common one.
type Host interface {
	// Do returns when the step is complete. After an error, the host is only good for Close.
	Do(Request) (Response, error)
	Close()
}

// The values of Request.Step.
const (
	stepPopulate   = "populate"
	stepConnect    = "connect"
	stepSend       = "send"
	stepDisconnect = "disconnect"
	stepReconnect  = "reconnect"
	stepCheck      = "check"
)

// A Request is one step of a run.
type Request struct {
	Step string `json:"step"`
	// Rate is this host's share. It also selects the communities.
	Rate   float64       `json:"per_s,omitzero"`
	Length time.Duration `json:"length_ns,omitzero"`
	// Offset delays the first send, so that the hosts send in turn and not in bursts.
	Offset time.Duration `json:"offset_ns,omitzero"`
	Silent bool          `json:"silent,omitzero"`
	// Probe stops the sends as soon as the rate has failed, which keeps the backlog small.
	Probe bool `json:"probe,omitzero"`
}

// A Response has one host's raw results of a step.
type Response struct {
	Seconds    float64 `json:"seconds"`
	CPUSeconds float64 `json:"cpu_s,omitzero"` // of the host's process

	Users     int   `json:"users,omitzero"`
	Connected int   `json:"connected,omitzero"`
	Messages  int   `json:"messages,omitzero"`
	GaveUp    bool  `json:"gave_up,omitzero"` // a probe stopped early
	Marks     int64 `json:"read_marks,omitzero"`
	Pushes    int64 `json:"pushes,omitzero"`
	Checked   int   `json:"unread_counts_checked,omitzero"`
	// Delays is keyed by pathNames and firstPageName.
	Delays map[string]Histogram `json:"delays,omitempty"`
}

const firstPageName = "first page"

// NewHost returns a host in this process, which runs until ctx ends or it is closed.
func NewHost(ctx context.Context, cfg Config) Host { return start(ctx, cfg) }

// Do implements Host.
func (r *run) Do(req Request) (res Response, err error) {
	if r.ctx.Err() != nil {
		return res, context.Cause(r.ctx)
	}
	began, cpu := r.now(), r.CPUTime()
	switch req.Step {
	case stepPopulate:
		if !r.Populated {
			r.step("populating", func() { r.populate(slices.Concat(r.byClass...)) })
		}
		r.addCommunities(req.Rate)
	case stepConnect:
		r.addCommunities(req.Rate)
		res.Delays = map[string]Histogram{firstPageName: r.activate()}
	case stepSend:
		res = r.sendLoad(req)
	case stepDisconnect:
		r.disconnect(req.Rate)
	case stepReconnect:
		r.reconnect(req.Rate)
	case stepCheck:
		for _, c := range r.communities {
			res.Checked += r.checkUnread(c)
		}
	default:
		return res, fmt.Errorf("unknown step %q", req.Step)
	}
	n := len(r.communitiesAt(req.Rate))
	res.Users, res.Connected = n*r.Users, n*r.Connected
	res.Seconds, res.CPUSeconds = (r.now() - began).Seconds(), (r.CPUTime() - cpu).Seconds()
	return res, context.Cause(r.ctx)
}

package messenger

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"
)

// A coordinator takes the hosts through a run. Each step starts on all of them at once, after all have
// finished the one before.
type coordinator struct {
	job
	Config
	hosts []Host
	meter meter
	phase string // labels the records
}

// A Record has the raw results of one step.
type Record struct {
	Phase string       `json:"phase"`
	Hosts []HostRecord `json:"hosts"`
}

// A HostRecord is one host's part of a Record.
type HostRecord struct {
	Host     string   `json:"host,omitempty"`
	Request  Request  `json:"request"`
	Response Response `json:"response"`
	// Lag is an upper bound on how late the host began, in ms: the time from the step's start to the
	// response, less the time that the host says it worked.
	Lag float64 `json:"start_lag_ms"`
}

// Run populates the cluster, connects the users, sends messages and checks the unread counts.
func Run(ctx context.Context, cfg Config) (Result, error) {
	c := &coordinator{job: newJob(ctx, cfg), Config: cfg, phase: "populating"}
	defer c.close()
	c.startHosts()
	result := Result{Mix: cfg.Mix}
	for _, h := range c.do(Request{Step: stepPopulate, Rate: cmp.Or(cfg.Rate, cfg.StartRate)}) {
		result.Users += h.Response.Users
		result.Connected += h.Response.Connected
	}
	if !cfg.PopulateOnly {
		c.measure(&result)
	}
	if cfg.Check != CheckNone && !cfg.NoMembers {
		c.inPhase("checking unread counts", func() {
			for _, h := range c.do(Request{Step: stepCheck}) {
				result.Checked += h.Response.Checked
			}
		})
	}
	return result, context.Cause(c.ctx)
}

func (c *coordinator) startHosts() {
	if len(c.Hosts) == 0 {
		c.Hosts, c.hosts = []string{""}, []Host{NewHost(c.ctx, c.Config)}
		return
	}
	c.hosts = make([]Host, len(c.Hosts))
	c.onEachHost(func(i int) (err error) {
		share := c.Config
		share.Name = fmt.Sprintf("%s\x00host %d", c.Name, i) // no flag can contain this name
		share.Rate /= float64(len(c.hosts))
		c.hosts[i], err = c.StartHost(c.ctx, i, share)
		return err
	})
}

func (c *coordinator) close() {
	c.cancel(nil)
	for _, h := range c.hosts {
		if h != nil {
			h.Close()
		}
	}
}

// onEachHost calls do concurrently. The first error ends the run, and so the other calls.
func (c *coordinator) onEachHost(do func(i int) error) {
	var calls sync.WaitGroup
	for i, name := range c.Hosts {
		calls.Go(func() {
			err := do(i)
			if err != nil && name != "" {
				err = fmt.Errorf("load host %s: %w", name, err)
			}
			if err != nil {
				c.cancel(err)
			}
		})
	}
	calls.Wait()
}

// do runs a step, with its rate divided among the hosts. It returns nil if the run has failed.
func (c *coordinator) do(req Request) []HostRecord {
	if c.ctx.Err() != nil {
		return nil
	}
	records, began := make([]HostRecord, len(c.hosts)), time.Now()
	c.onEachHost(func(i int) error {
		share := req
		share.Rate /= float64(len(c.hosts))
		if req.Step == stepSend {
			share.Offset = time.Duration(float64(i) / req.Rate * float64(time.Second))
		}
		res, err := c.hosts[i].Do(share)
		records[i] = HostRecord{c.Hosts[i], share, res, max(0, 1000*(time.Since(began).Seconds()-res.Seconds))}
		return err
	})
	if c.ctx.Err() != nil || c.failed("save the raw results", c.Save(Record{c.phase, records})) {
		return nil
	}
	return records
}

func (c *coordinator) inPhase(name string, do func()) {
	c.phase = name
	c.step(name, do)
}

func (c *coordinator) measure(result *Result) {
	c.phase = "connecting"
	result.FirstPage = latencyOf(c.do(Request{Step: stepConnect, Rate: cmp.Or(c.Rate, c.StartRate)}), firstPageName)
	c.meter = newMeter(c.ctx, c.Metrics)
	searching := c.Rate == 0
	if c.WarmUp > 0 {
		// A realistic warm-up must last, because indexing starts only near its end.
		warmUp := Request{Rate: cmp.Or(c.Rate, c.StartRate/2), Length: c.WarmUp, Probe: searching && !c.Realistic}
		c.inPhase("warming up", func() { c.trial(warmUp) })
	}
	c.inPhase("counting", func() {
		try := func(rate float64, length time.Duration) Trial {
			return c.trial(Request{Rate: rate, Length: length, Probe: searching})
		}
		if searching {
			result.Trial = search(c.StartRate, c.Probe, c.Hold, try)
		} else {
			result.Trial = try(c.Rate, c.Hold)
		}
	})
	if c.Realistic && result.Pushes > 0 && result.Cost != nil {
		c.inPhase("repeating without pushes", func() {
			silent := c.trial(Request{Rate: result.Rate, Length: c.Hold, Silent: true})
			result.Silent, result.PushCPU = &silent, pushCost(result.Trial, silent)
		})
	}
	if c.Reconnect {
		c.inPhase("reconnecting", func() {
			c.do(Request{Step: stepDisconnect, Rate: result.Rate})
			for _, h := range c.do(Request{Step: stepReconnect, Rate: result.Rate}) {
				result.ReconnectSeconds = max(result.ReconnectSeconds, h.Response.Seconds)
			}
		})
	}
}

// trial sends a load, and waits until everything has arrived.
func (c *coordinator) trial(load Request) Trial {
	if c.Realistic { // the rate may need more communities
		c.do(Request{Step: stepConnect, Rate: load.Rate})
	}
	before := c.meter.read(c.ctx)
	load.Step = stepSend
	records := c.do(load)
	if records == nil {
		return Trial{}
	}
	t := merge(records, limitsOf(c.Config))
	t.Rate = load.Rate
	t.Cost = costOf(t, before, c.meter.read(c.ctx))
	c.Progress("%.0f per second for %.1f s, held: %t; "+
		"p99 in ms: ack %.0f, delivery %.0f, list %.0f, push %.0f, first push %.0f",
		t.Rate, float64(t.Messages)/t.Rate, t.Held, t.Ack.P99, t.Delivery.P99, t.List.P99, t.Push.P99, t.FirstPush.P99)
	return t
}

// merge adds up the hosts' results of sending.
func merge(records []HostRecord, l limits) Trial {
	t := Trial{Held: true}
	for _, h := range records {
		res := h.Response
		t.Users += res.Users
		t.Connected += res.Connected
		t.Messages += res.Messages
		t.Marks += res.Marks
		t.Pushes += res.Pushes
		t.Held = t.Held && !res.GaveUp
		if h.Host != "" {
			t.Hosts = append(t.Hosts, HostLoad{h.Host, res.CPUSeconds / max(res.Seconds, 1e-9), h.Lag})
		}
	}
	for p, latency := range [paths]*Latency{&t.Ack, &t.Delivery, &t.List, &t.Push, &t.FirstPush} {
		*latency = latencyOf(records, pathNames[p])
		t.Held = t.Held && latency.P99 < float64(l[p].Milliseconds())
	}
	return t
}

func latencyOf(records []HostRecord, name string) Latency {
	var all []Histogram
	for _, h := range records {
		all = append(all, h.Response.Delays[name])
	}
	return summarize(all...)
}

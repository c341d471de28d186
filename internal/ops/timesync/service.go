// Package timesync keeps a node's clock.Source confirmed. It stores the time, compares clocks with
// other nodes, and takes an operator's confirmation. It never sets the system clock.
package timesync

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/starling-im/starling/internal/atomicfile"
	"github.com/starling-im/starling/internal/core/clock"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/metric"
	"github.com/starling-im/starling/mesh"
)

const (
	// pollInterval is how often a node compares a good clock with others. recheckInterval applies
	// if its clock is wrong or no node has answered.
	pollInterval, recheckInterval = 6 * time.Hour, 10 * time.Minute
	// While the time is in doubt, the pause between polls doubles within these bounds.
	minPollDelay, maxPollDelay = time.Second, 30 * time.Second
	// warnInterval is how often a lasting problem is logged.
	warnInterval = time.Hour
)

// Config holds the dependencies of a Service.
type Config struct {
	Cluster *cluster.Cluster
	Log     *slog.Logger
	Mesh    func() *mesh.Mesh
	DataDir string
	// NoSync stores the time without waiting for the disk.
	NoSync bool
	// Founded returns a time before the creation of the cluster.
	Founded func() time.Time
}

// Service looks after a node's time.
type Service struct {
	cfg    Config
	clock  *clock.Source
	path   string
	linked chan struct{}

	mu         sync.Mutex // guards the file and the fields below
	saveFailed bool
	warning    string
	warned     time.Time
}

// New returns a Service. Call Load before anything reads the time.
func New(cfg Config) *Service {
	return &Service{cfg: cfg, clock: cfg.Cluster.Clock, path: filepath.Join(cfg.DataDir, clock.File), linked: make(chan struct{}, 1)}
}

// Load reads the stored time.
func (s *Service) Load() error {
	data, err := os.ReadFile(s.path)
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		err = s.clock.Restore(data, s.cfg.Founded())
	}
	if errors.Is(err, clock.ErrDamaged) {
		s.cfg.Log.Warn("ignoring the stored time, which is damaged", "file", s.path)
	} else if err != nil {
		return fmt.Errorf("%s: %w", s.path, err)
	}
	return nil
}

// Linked reports a new link, after which a poll may get more answers.
func (s *Service) Linked() {
	select {
	case s.linked <- struct{}{}:
	default:
	}
}

// Run compares clocks and stores the time until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	s.save()
	defer s.save()
	saves, next, delay := time.Tick(clock.SaveInterval), time.After(0), minPollDelay
	for linked := s.linked; ; {
		select {
		case <-ctx.Done():
			return nil
		case <-saves:
			s.save()
			continue
		case <-s.clock.Jumped():
			delay = minPollDelay
		case <-linked:
		case <-next:
		}
		asked := s.clock.Status()
		votes := s.poll(ctx, asked)
		if ctx.Err() != nil {
			return nil
		}
		waits := len(votes) == 0 && s.clock.AwaitsWitness() && len(s.witnesses()) > 0
		witnessed := !waits && s.clock.Decide(asked, votes)
		if linked = s.linked; witnessed {
			linked = nil
		}
		switch status := s.clock.Status(); {
		case !status.Confirmed:
			next, delay = time.After(delay), min(2*delay, maxPollDelay)
		case status.Overridden() || !witnessed:
			next = time.After(recheckInterval)
		default:
			next = time.After(pollInterval)
		}
		s.save()
		s.logStatus()
	}
}

// save stores the time. A failure, as on a full disk, only makes the next downtime look longer.
func (s *Service) save() {
	s.mu.Lock()
	defer s.mu.Unlock()
	write := atomicfile.WriteSync
	if s.cfg.NoSync {
		write = atomicfile.Write
	}
	data, err := s.clock.Encode()
	if err == nil {
		err = write(s.path, data)
	}
	if err != nil && !s.saveFailed {
		s.cfg.Log.Warn("cannot store the time; retrying", "err", err)
	}
	s.saveFailed = err != nil
}

func (s *Service) logStatus() {
	s.mu.Lock()
	defer s.mu.Unlock()
	status, warning := s.clock.Status(), ""
	switch {
	case status.Doubtful():
		warning = `the time is unconfirmed, so expiry and schedules wait: correct the system clock, or run "edge-node clock confirm" if it is right`
	case status.Overridden():
		warning = "the system clock is wrong, so this node uses the time of other nodes: correct the system clock"
	case !status.Confirmed:
		warning = "other nodes do not answer or have a different time, so expiry and schedules wait"
	case s.warning != "":
		s.cfg.Log.Info("the system clock is confirmed")
	}
	if warning != "" && (warning != s.warning || time.Since(s.warned) >= warnInterval) {
		s.warned = time.Now()
		s.cfg.Log.Warn(warning, "system_time", status.System, "node_time", status.Time)
	}
	s.warning = warning
}

var metricConfirmed = metric.New("clock_confirmed", "1 if the node's time is confirmed; 0 while expiry and schedules wait.")

// Collect reports whether the time is confirmed.
func (s *Service) Collect(out metric.Sink) { out.Bool(metricConfirmed, s.clock.Status().Confirmed) }

package deploy

import (
	"context"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
)

const (
	// maxWarmDelay limits how long a deployment waits for the nodes to compile its code.
	maxWarmDelay = 10 * time.Second
	// warmWait is how long one call of peerop.WarmFunction waits. It is below query.GatherTimeout.
	warmWait = time.Second
	// warmTimeout limits the download and compilation of one module.
	warmTimeout = time.Minute
	// maxConcurrentWarmups limits the modules that a node prepares at once.
	maxConcurrentWarmups = 2
)

// warmups are the modules that this node is preparing.
type warmups struct {
	slots   chan struct{} // a semaphore
	mu      sync.Mutex
	running map[peerop.WarmFunctionArgs]chan struct{} // closed at the end
}

// warmEverywhere has the reachable nodes compile stored code before it becomes active, so
// that no send waits for that. A node that takes too long compiles it after the switch.
func (s *Service) warmEverywhere(ctx context.Context, a peerop.WarmFunctionArgs) {
	ctx, cancel := context.WithTimeout(ctx, maxWarmDelay)
	defer cancel()
	for busy := true; busy && ctx.Err() == nil; {
		busy = len(query.Gather(ctx, s.cfg.Registry, peerop.WarmFunction, a)) > 0
	}
}

// warmHere handles peerop.WarmFunction.
func (s *Service) warmHere(ctx context.Context, _ relay.Peer, a peerop.WarmFunctionArgs) ([]string, error) {
	select {
	case <-s.warm(a):
		return nil, nil
	case <-time.After(warmWait):
	case <-ctx.Done():
	}
	return []string{s.cfg.Cluster.Node}, nil
}

// warmChanged warms the functions whose code has changed. That covers rollbacks and nodes that were offline.
func (s *Service) warmChanged(app string, previous, current snapshot) {
	for _, f := range current.doc.Functions {
		code := f.active().Code
		if i, ok := previous.doc.find(f.Name); !ok || previous.deployed[i].Hash != code.Hash {
			s.warm(peerop.WarmFunctionArgs{App: app, Function: f.Name, Code: code})
		}
	}
}

// warmAtStart warms the functions that delay sends. The others can compile on first use.
func (s *Service) warmAtStart() {
	for _, app := range s.cfg.Cluster.State().Apps() {
		current := s.snapshot(app.Name)
		for i, f := range current.deployed {
			if f.Has(admin.ExportBeforeSend) {
				s.warm(peerop.WarmFunctionArgs{App: app.Name, Function: f.Name, Code: current.doc.Functions[i].active().Code})
			}
		}
	}
}

// warm starts to prepare a module unless that is in progress. The channel closes at the end.
func (s *Service) warm(a peerop.WarmFunctionArgs) <-chan struct{} {
	w := &s.warmups
	w.mu.Lock()
	defer w.mu.Unlock()
	if done, ok := w.running[a]; ok {
		return done
	}
	done := make(chan struct{})
	w.running[a] = done
	s.cfg.Tasks.Go(func() {
		if err := s.prepare(s.cfg.Tasks.Context(), a); err != nil {
			s.cfg.Log.Debug("cannot warm a function; its first call compiles it", "app", a.App, "function", a.Function)
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		delete(w.running, a)
		close(done)
	})
	return done
}

func (s *Service) prepare(ctx context.Context, a peerop.WarmFunctionArgs) error {
	select {
	case s.warmups.slots <- struct{}{}:
		defer func() { <-s.warmups.slots }()
	case <-ctx.Done():
		return ctx.Err()
	}
	ctx, cancel := context.WithTimeout(ctx, warmTimeout)
	defer cancel()
	if _, err := s.cfg.Store.Stat(a.App, a.Code.Value); err != nil {
		if err := s.cfg.Store.AwaitFirstValue(ctx, a.App); err != nil {
			return err
		}
		if err := s.cfg.Store.Sync(ctx, a.App); err != nil {
			return err
		}
	}
	return s.cfg.Sandbox.Warm(ctx, a.App, a.Function, s.module(a.App, a.Code))
}

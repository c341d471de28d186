package webhook

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
)

const (
	// lookupTimeout limits the DNS lookups for one operation. It is below query.GatherTimeout.
	lookupTimeout = time.Second
	// maxConcurrentLookups limits the lookups that Warnings runs at once.
	maxConcurrentLookups = 16
	// maxWarnings limits the hooks that a node warns about, and the nodes that a warning names.
	maxWarnings = 5

	disabledNotice = "disabled because the endpoint responded with 410 Gone; put the webhook again to enable it"
)

// disable implements hook.DisableFunc.
func (s *Service) disable(ctx context.Context, app string, h directory.Hook) error {
	return s.cfg.Directory.Change(ctx, rand.Text(), directory.SystemApp, directory.DisableHook(app, h))
}

// putAndCheck handles admin.PutHook. It asks every node whether it may call the hook,
// because any node can become the one that delivers.
func (s *Service) putAndCheck(ctx context.Context, p relay.Peer, a admin.PutHookArgs) ([]admin.HookInfo, error) {
	infos, err := s.put(ctx, p, a)
	i := slices.IndexFunc(infos, func(h admin.HookInfo) bool { return h.Name == a.Hook.Name })
	if err != nil || i < 0 || a.Hook.URL == "" {
		return infos, err
	}
	problems := query.Gather(ctx, s.cfg.Registry, peerop.HookChanged, peerop.HookChangedArgs{App: a.App, Name: a.Hook.Name, URL: a.Hook.URL})
	if !infos[i].Disabled {
		infos[i].Failure = "" // the nodes have just cleared it
	}
	infos[i].Warning = warning(a.Hook.Name, problems)
	return infos, nil
}

// warning summarizes the problems that nodes have with a hook; "" = none.
func warning(name string, problems []peerop.HookProblem) string {
	if len(problems) == 0 {
		return ""
	}
	slices.SortFunc(problems, func(a, b peerop.HookProblem) int { return strings.Compare(a.Node, b.Node) })
	var nodes []string
	for _, p := range problems[:min(len(problems), maxWarnings)] {
		nodes = append(nodes, p.Node)
	}
	if more := len(problems) - len(nodes); more > 0 {
		nodes = append(nodes, fmt.Sprintf("%d more", more))
	}
	return fmt.Sprintf("hook %q is stored, but cannot be called from %s: %s", name, strings.Join(nodes, ", "), problems[0].Problem)
}

// hookChanged handles peerop.HookChanged.
func (s *Service) hookChanged(ctx context.Context, _ relay.Peer, a peerop.HookChangedArgs) ([]peerop.HookProblem, error) {
	s.dispatcher.Resume(a.App, a.Name)
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	if err := s.caller.CheckAddress(ctx, a.URL); err != nil && ctx.Err() == nil {
		return []peerop.HookProblem{{Node: s.cfg.Cluster.Node, Problem: err.Error()}}, nil
	}
	return []peerop.HookProblem{}, nil
}

// Warnings describes the hooks that this node cannot call. It is status.Config.Warnings.
// A hook whose host is not resolved in time gets no warning.
func (s *Service) Warnings(ctx context.Context) []string {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	var (
		wg       sync.WaitGroup
		mu       sync.Mutex
		warnings []string
	)
	slots := make(chan struct{}, maxConcurrentLookups)
	for _, app := range s.cfg.Cluster.State().Apps() {
		for _, h := range app.Hooks {
			if h.URL == "" || ctx.Err() != nil {
				continue
			}
			slots <- struct{}{}
			wg.Go(func() {
				defer func() { <-slots }()
				if err := s.caller.CheckAddress(ctx, h.URL); err != nil && ctx.Err() == nil {
					mu.Lock()
					defer mu.Unlock()
					warnings = append(warnings, fmt.Sprintf("cannot call hook %q of app %q: %v", h.Name, app.Name, err))
				}
			})
		}
	}
	wg.Wait()
	slices.Sort(warnings)
	if more := len(warnings) - maxWarnings; more > 0 {
		warnings = append(warnings[:maxWarnings], fmt.Sprintf("cannot call %d more hooks", more))
	}
	return warnings
}

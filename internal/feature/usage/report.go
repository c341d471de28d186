package usage

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/feature/usage/usagereport"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// storedDay is the day of the records that carry the current size of stored data
// instead of counters. It sorts after every date, so each query includes them.
const storedDay = "now"

// Indexes into the counters of a storedDay record.
const (
	storedEvents = iota
	storedBytes
	storedFileBytes
)

// compareKeys orders records by day, app and node.
func compareKeys(a, b peerop.UsageKey) int {
	return cmp.Or(cmp.Compare(a.Day, b.Day), cmp.Compare(a.App, b.App), cmp.Compare(a.Node, b.Node))
}

// localUsage handles peerop.Usage.
func (m *Meter) localUsage(_ context.Context, _ relay.Peer, a peerop.UsageArgs) ([]peerop.UsageRecord, error) {
	var last peerop.UsageRecord
	if a.After != "" {
		if err := json.Unmarshal([]byte(a.After), &last); err != nil {
			return nil, wire.Errorf(wire.CodeBadRequest, "invalid usage cursor: %v", err)
		}
	}
	withoutQuorum := m.groupsWithoutQuorum()
	m.mu.Lock()
	defer m.mu.Unlock()
	records := []peerop.UsageRecord{}
	add := func(k peerop.UsageKey, c peerop.UsageCounters) {
		if k.Day >= a.Since && (a.App == "" || k.App == a.App) && compareKeys(k, last.UsageKey) > 0 {
			records = append(records, peerop.UsageRecord{UsageKey: k, Counters: c})
		}
	}
	for k, d := range m.days.records {
		add(k, d.counters)
	}
	for app, s := range m.storedLocked() {
		k := peerop.UsageKey{Day: storedDay, App: app, Node: m.cfg.Cluster.Node}
		add(k, peerop.UsageCounters{storedEvents: s.events, storedBytes: s.bytes, storedFileBytes: s.fileBytes})
	}
	for group := range withoutQuorum {
		for app, s := range m.groupSizes[group] {
			k := peerop.UsageKey{Day: storedDay, App: app, Node: fmt.Sprint(groupPrefix, group)}
			add(k, peerop.UsageCounters{storedEvents: s.events, storedBytes: s.bytes})
		}
	}
	slices.SortFunc(records, func(x, y peerop.UsageRecord) int { return compareKeys(x.UsageKey, y.UsageKey) })
	return query.Fit(records), nil
}

// clusterUsage handles admin.Usage. The counters of offline nodes come from their
// replicas.
func (m *Meter) clusterUsage(ctx context.Context, _ relay.Peer, a admin.UsageArgs) ([]usagereport.Row, error) {
	today := m.today("").Day
	for _, day := range []string{a.Since, cmp.Or(a.Until, today)} {
		if _, err := time.Parse(time.DateOnly, day); err != nil {
			return nil, wire.Errorf(wire.CodeBadRequest, "invalid day %q: must have the form 2006-01-02", day)
		}
	}
	if a.Until != "" && a.Until < a.Since {
		return nil, wire.Errorf(wire.CodeBadRequest, "the period ends on %s, before it starts on %s", a.Until, a.Since)
	}
	var (
		wg       sync.WaitGroup
		mu       sync.Mutex
		firstErr error
		answered = map[string]bool{}
		merged   = map[peerop.UsageKey]peerop.UsageCounters{}
	)
	for _, node := range m.cfg.Cluster.Alive() {
		wg.Go(func() {
			records, err := m.fetch(ctx, node, peerop.UsageArgs{Since: a.Since, App: a.App})
			mu.Lock()
			defer mu.Unlock()
			firstErr, answered[node] = cmp.Or(firstErr, err), records != nil
			for _, r := range records {
				if a.Until == "" || r.Day <= a.Until || r.Day == storedDay {
					merged[r.UsageKey] = newest(merged[r.UsageKey], r.Counters)
				}
			}
		})
	}
	wg.Wait()
	if firstErr != nil {
		return nil, firstErr
	}
	m.dropLedGroups(merged, answered)
	c, rows := m.cfg.Cluster, []usagereport.Row{}
	silent := slices.DeleteFunc(c.NodeNames(), func(node string) bool { return answered[node] || c.State().IsRevoked(node) })
	for _, info := range sumByApp(merged, a.Since, a.After) {
		info.Until = min(cmp.Or(a.Until, today), today)
		rows = append(rows, usagereport.Row{UsageInfo: info, UnreachableNodes: len(c.Serving(silent, info.App))})
	}
	return query.Fit(rows), nil
}

// fetch returns all pages of a node's records. A node that does not answer at all
// gives nil, because other nodes have its replicas. One that stops halfway would
// make the sums wrong, so that is an error.
func (m *Meter) fetch(ctx context.Context, node string, a peerop.UsageArgs) ([]peerop.UsageRecord, error) {
	records := []peerop.UsageRecord{}
	for {
		callCtx, cancel := context.WithTimeout(ctx, query.GatherTimeout)
		page, err := query.Call(callCtx, m.cfg.Registry, node, peerop.Usage, a)
		cancel()
		switch {
		case err != nil && a.After == "":
			return nil, nil
		case err != nil:
			return nil, wire.Errorf(wire.CodeUnavailable, "node %s returned only part of its usage counters: %v", node, err)
		case len(page) == 0:
			return records, nil
		}
		records = append(records, page...)
		cursor, _ := json.Marshal(page[len(page)-1]) // strings and numbers cannot fail
		a.After = string(cursor)
	}
}

// sumByApp sums the records of the apps whose names sort after the given one.
func sumByApp(records map[peerop.UsageKey]peerop.UsageCounters, since, after string) []admin.UsageInfo {
	sums := map[string]*admin.UsageInfo{}
	for k, c := range records {
		if k.App <= after {
			continue
		}
		sum := sums[k.App]
		if sum == nil {
			sum = &admin.UsageInfo{App: k.App, Since: since}
			sums[k.App] = sum
		}
		if k.Day == storedDay {
			sum.StoredEvents += c[storedEvents]
			sum.StoredBytes += c[storedBytes]
			sum.FileBytes += c[storedFileBytes]
			continue
		}
		sum.Messages += c[peerop.UsageMessages]
		sum.Deliveries += c[peerop.UsageDeliveries]
		sum.BytesOut += c[peerop.UsageBytes]
		sum.APICalls += c[peerop.UsageAPICalls]
		sum.HookCalls += c[peerop.UsageHookCalls]
		sum.InputTokens += c[peerop.UsageInputTokens]
		sum.OutputTokens += c[peerop.UsageOutputTokens]
		sum.FunctionCalls += c[peerop.UsageFunctionCalls]
		sum.FunctionSteps += c[peerop.UsageFunctionSteps]
		sum.CallBytes += c[peerop.UsageCallBytes]
		sum.FunctionMiBMs += c[peerop.UsageFunctionMiBMs]
		sum.ConnectionHours += time.Duration(c[peerop.UsageConnectedMs] * uint64(time.Millisecond)).Hours()
		sum.PeakConnections = max(sum.PeakConnections, c[peerop.UsagePeak])
	}
	infos := []admin.UsageInfo{}
	for _, app := range slices.Sorted(maps.Keys(sums)) {
		infos = append(infos, *sums[app])
	}
	return infos
}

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
	"github.com/starling-im/starling/directory"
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
	storedUsedEarlier // 1 if the node has counters from before the period
)

type usageRecords = map[peerop.UsageKey]peerop.UsageRecord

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
	records := m.sizeRecordsLocked(a.Since, withoutQuorum)
	for k, d := range m.days.records {
		if k.Day >= a.Since && (a.App == "" || k.App == a.App) {
			records = append(records, peerop.UsageRecord{UsageKey: k, Counters: d.counters})
		}
	}
	records = slices.DeleteFunc(records, func(r peerop.UsageRecord) bool {
		return a.App != "" && r.App != "" && r.App != a.App || compareKeys(r.UsageKey, last.UsageKey) <= 0
	})
	slices.SortFunc(records, func(x, y peerop.UsageRecord) int { return compareKeys(x.UsageKey, y.UsageKey) })
	return query.Fit(records), nil
}

// sizeRecordsLocked returns the storedDay records of all apps. The caller holds m.mu.
func (m *Meter) sizeRecordsLocked(since string, withoutQuorum map[uint32]bool) (records []peerop.UsageRecord) {
	add := func(node string, measured peerop.MeasuredStorage, sizes map[string]storedSize, earlier map[string]uint64) {
		k := peerop.UsageKey{Day: storedDay, Node: node}
		records = append(records, peerop.UsageRecord{UsageKey: k, Measured: &measured})
		for app, s := range sizes {
			k.App = app
			records = append(records, peerop.UsageRecord{UsageKey: k, Counters: peerop.UsageCounters{
				storedEvents: s.events, storedBytes: s.bytes, storedFileBytes: s.fileBytes, storedUsedEarlier: earlier[app],
			}})
		}
	}
	led := m.cfg.Replicas.Led()
	isUnmeasured := func(s FileStore) bool { return !s.IsMeasured() }
	own := peerop.MeasuredStorage{Files: !slices.ContainsFunc(m.fileStores, isUnmeasured)}
	for group, sizes := range m.groupSizes {
		if _, leads := led[group]; leads {
			own.Groups = append(own.Groups, group)
		} else if withoutQuorum[group] {
			add(fmt.Sprint(groupPrefix, group), peerop.MeasuredStorage{Groups: []uint32{group}}, sizes, nil)
		}
	}
	sizes, earlier := m.storedLocked(led), map[string]uint64{}
	for k := range m.days.records {
		if k.Day < since {
			size := sizes[k.App] // the app needs a record even if other nodes have its data
			sizes[k.App], earlier[k.App] = size, 1
		}
	}
	add(m.cfg.Cluster.Node, own, sizes, earlier)
	return records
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
		merged   = usageRecords{}
	)
	for _, node := range m.cfg.Cluster.Alive() {
		wg.Go(func() {
			records, err := m.fetch(ctx, node, peerop.UsageArgs{Since: a.Since, App: a.App})
			mu.Lock()
			defer mu.Unlock()
			firstErr, answered[node] = cmp.Or(firstErr, err), records != nil
			for _, r := range records {
				r.Counters = newest(merged[r.UsageKey].Counters, r.Counters)
				merged[r.UsageKey] = r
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
	sums := sumByApp(merged, a)
	m.markUnknown(sums, a, coverageOf(merged, answered))
	for _, app := range slices.Sorted(maps.Keys(sums)) {
		info := *sums[app]
		info.Until = min(cmp.Or(a.Until, today), today)
		rows = append(rows, usagereport.Row{UsageInfo: info, UnreachableNodes: len(c.Serving(silent, app))})
	}
	return query.Fit(rows), nil
}

// coverage says what the stored sizes of a query include.
type coverage struct {
	reports      map[uint32]int // by group; while its leader changes, it can have none or two
	withoutFiles []string       // the nodes that answered before they had measured their files
}

func coverageOf(records usageRecords, answered map[string]bool) coverage {
	c := coverage{reports: map[uint32]int{}}
	for _, r := range records {
		if r.Measured != nil {
			for _, group := range r.Measured.Groups {
				c.reports[group]++
			}
		}
	}
	for node, hasAnswered := range answered {
		measured := records[peerop.UsageKey{Day: storedDay, Node: node}].Measured
		if hasAnswered && (measured == nil || !measured.Files) {
			c.withoutFiles = append(c.withoutFiles, node)
		}
	}
	return c
}

// markUnknown marks the sums whose stored sizes are incomplete. It adds such apps if they have no sum,
// because a missing app counts as unused.
func (m *Meter) markUnknown(sums map[string]*admin.UsageInfo, a admin.UsageArgs, have coverage) {
	c, state := m.cfg.Cluster, m.cfg.Cluster.State()
	missing := slices.DeleteFunc(state.Groups(), func(g directory.Group) bool {
		return g.ID == 0 || have.reports[g.ID] == 1 // the directory has no app's rooms
	})
	for _, app := range state.Apps() {
		name := app.Name
		if name <= a.After || a.App != "" && name != a.App || name == directory.SystemApp && sums[name] == nil {
			continue
		}
		stored := slices.ContainsFunc(missing, func(g directory.Group) bool { return state.GroupHolds(g.ID, name) })
		files := len(c.Serving(have.withoutFiles, name)) > 0
		if stored || files {
			sums[name] = cmp.Or(sums[name], &admin.UsageInfo{App: name, Since: a.Since})
			sums[name].StoredUnknown, sums[name].FilesUnknown = stored, files
		}
	}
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

// sumByApp sums the records of the apps whose names sort after a.After.
func sumByApp(records usageRecords, a admin.UsageArgs) map[string]*admin.UsageInfo {
	sums := map[string]*admin.UsageInfo{}
	for k, r := range records {
		if k.App <= a.After {
			continue
		}
		sum, c := sums[k.App], r.Counters
		if sum == nil {
			sum = &admin.UsageInfo{App: k.App, Since: a.Since}
			sums[k.App] = sum
		}
		if k.Day == storedDay {
			sum.StoredEvents += c[storedEvents]
			sum.StoredBytes += c[storedBytes]
			sum.FileBytes += c[storedFileBytes]
			if c[storedUsedEarlier] > 0 {
				sum.FirstDay = a.Since
			}
			continue
		}
		sum.FirstDay = min(cmp.Or(sum.FirstDay, k.Day), k.Day)
		if a.Until != "" && k.Day > a.Until {
			continue
		}
		sum.Messages += c[peerop.UsageMessages]
		sum.OtherEvents += c[peerop.UsageOtherEvents]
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
	for _, sum := range sums {
		if sum.FirstDay == a.Since {
			sum.FirstDay = ""
		}
	}
	return sums
}

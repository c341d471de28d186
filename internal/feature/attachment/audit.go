package attachment

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// The values of admin.FileProblem.State.
const (
	stateLost        = "lost"
	stateUnreachable = "unreachable"
	stateMissing     = "missing"
)

// maxDirectAudit is the size of an index up to which an audit on request looks at each copy. Digests
// show a vanished file only after the next sweep.
const maxDirectAudit = 4096

// A groupAudit counts the copies of the attachments in the messages of one group. Unlike a repair,
// it starts from the messages, and so finds the files that no store has.
type groupAudit struct {
	*Service
	group  directory.Group
	index  *referenceIndex
	survey *surveyor
	// listBucket returns the files that the bucket had when it was first called.
	listBucket func() (func(room.ID, string) bool, error)
	// digests holds those of the nodes asked so far, with nil for a failure. If it is nil, none are used.
	digests map[string]*digestAnswer

	requested bool                // by an operator
	members   map[string][]string // by app; see nodesToAsk

	status admin.FileStatusInfo
	marks  []uint64  // of the files that are known to have been stored
	absent []fileRef // the lost and the unreachable files
}

// An auditItem is the first message with a file.
type auditItem struct {
	surveyed
	seq uint64
}

// audit checks the groups that this node leads. It also returns the lost and the unreachable files.
func (s *Service) audit(ctx context.Context) (result peerop.FileAudit, absent []fileRef) {
	survey, requested := s.newSurveyor(), s.auditRequested.Swap(false)
	listBucket := sync.OnceValues(func() (func(room.ID, string) bool, error) {
		if !s.bucketUp() {
			return nil, errBucketDown
		}
		return s.bucket.files.Index(ctx)
	})
	for id, index := range s.ledIndexes() {
		a := &groupAudit{Service: s, index: index, survey: survey, listBucket: listBucket, requested: requested, members: map[string][]string{}}
		a.group, _ = s.cfg.Cluster.State().Group(id)
		complete := s.updateIndex(ctx, index)
		if !requested || index.size.Load() > maxDirectAudit {
			a.digests = map[string]*digestAnswer{}
		}
		if a.run(ctx, complete) {
			result.Groups = append(result.Groups, id)
		}
		addStatus(&result.Status, a.status)
		absent = append(absent, a.absent...)
	}
	for _, err := range survey.failed {
		if errors.Is(err, errOlderNode) { // its files would count as unreachable
			return peerop.FileAudit{}, nil
		}
	}
	return result, absent
}

func (a *groupAudit) run(ctx context.Context, complete bool) bool {
	var batch []auditItem
	for ref, seq := range a.index.attachments {
		batch = append(batch, auditItem{newSurveyed(question{fileRef: ref, Group: a.group.ID, Mark: a.markOf(ref, seq)}), seq})
		if len(batch) == surveyBatch {
			a.check(ctx, batch)
			batch = batch[:0]
		}
		if ctx.Err() != nil {
			return false
		}
	}
	if a.check(ctx, batch); ctx.Err() != nil {
		return false
	}
	if !complete { // keep the marks of the files that were not read
		a.marks = slices.Compact(slices.Sorted(slices.Values(append(a.marks, a.seen.load(a.group.ID)...))))
	}
	if err := a.seen.replace(ctx, a.group.ID, a.marks, a.replicated()); err != nil {
		a.cfg.Log.Warn("cannot record which attachments exist", "err", err)
	}
	return complete
}

// check asks the room's replicas, and then all nodes about the files with fewer than two copies.
func (a *groupAudit) check(ctx context.Context, batch []auditItem) {
	var items []auditItem
	replicas := replicasOf(a.group)
	for _, item := range batch {
		if has, err := a.listBucket(); err == nil && has(item.id(), item.File) {
			a.count(item, admin.FileStatusInfo{InBucket: 1}, true)
			continue
		}
		items = append(items, item)
		a.ask(ctx, item, replicas)
	}
	a.survey.flush(ctx)
	for _, item := range items {
		if len(item.intact()) < 2 {
			a.ask(ctx, item, a.nodesToAsk(item))
		}
	}
	a.survey.flush(ctx)
	for _, item := range items {
		if holders := item.intact(); len(holders) > 0 {
			a.countCopies(item, holders)
		} else if sent, err := a.refersTo(a.group.ID, item.fileRef, item.seq); sent || err != nil { // and not deleted meanwhile
			a.countAbsent(ctx, item, a.nodesToAsk(item))
		}
	}
}

// nodesToAsk returns the nodes that may have a file. Only an audit on request costs other sites traffic.
func (a *groupAudit) nodesToAsk(item auditItem) []string {
	if a.members[item.App] == nil {
		usual, others := a.nodesFor(item.id())
		if !a.requested {
			others = slices.DeleteFunc(others, a.cfg.Cluster.Reachable)
		}
		a.members[item.App] = append(usual, others...)
	}
	return a.members[item.App]
}

// ask finds out which nodes have a file. If this node has it, so has each node with the same digest
// of its range, and no node whose range is empty. Only the others get a question.
func (a *groupAudit) ask(ctx context.Context, item auditItem, nodes []string) {
	h, group, _ := a.inventory.get(item.fileRef)
	if a.digests == nil || h.hash == 0 || group != a.group.ID || a.digest(ctx, a.local.node) == nil {
		a.survey.ask(item.surveyed, nodes...)
		return
	}
	part := parseContentID(item.File)[0]
	own := a.digest(ctx, a.local.node).Ranges[part].Held
	for _, node := range nodes {
		if !a.cfg.Cluster.Serves(node, item.App) {
			continue
		}
		if d := a.digest(ctx, node); d != nil && own != 0 && (d.Ranges[part].Held == own || d.Ranges[part].Held == 0) {
			item.nodes[node] = holding{Intact: d.Ranges[part].Held == own}
		} else {
			a.survey.ask(item.surveyed, node)
		}
	}
}

func (a *groupAudit) digest(ctx context.Context, node string) *digestAnswer {
	if _, asked := a.digests[node]; !asked {
		a.digests[node] = nil
		if d, err := a.digestOf(ctx, node, a.group.ID); err == nil {
			a.digests[node] = &d
		}
	}
	return a.digests[node]
}

// intact returns the nodes with an intact copy.
func (f surveyed) intact() (nodes []string) {
	for node, h := range f.nodes {
		if h.Intact {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

func (a *groupAudit) count(item auditItem, one admin.FileStatusInfo, stored bool) {
	one.Files = 1
	if addStatus(&a.status, one); stored {
		a.marks = append(a.marks, item.Mark)
	}
}

func (a *groupAudit) countCopies(item auditItem, holders []string) {
	var one admin.FileStatusInfo
	for _, node := range replicasOf(a.group) {
		if !item.nodes[node].Intact {
			one.UnderReplicated, one.LackedBy = 1, addCounts(one.LackedBy, map[string]int{node: 1})
		}
	}
	if len(holders) == 1 {
		one.OnlyOn = map[string]int{holders[0]: 1}
	}
	if a.migrates(a.group) {
		one.ToMigrate = 1
	} else if a.bucket != nil {
		one.KeptOnNodes = 1
	}
	a.count(item, one, true)
}

// countAbsent classifies a file that no node has offered.
func (a *groupAudit) countAbsent(ctx context.Context, item auditItem, members []string) {
	stored, silent := a.seen.has(a.group.ID, item.Mark), false
	for _, node := range members {
		h, answered := item.nodes[node]
		stored = stored || h.Seen || h.Damaged
		// A node with other settings may have put the file into a bucket that this one cannot read.
		_, bucketless := a.cfg.Cluster.State().SiteOfNode(node)
		silent = silent || !answered || !bucketless && a.survey.settings[node].Bucket != a.bucketID()
	}
	if a.bucket != nil { // the file may have arrived after the listing
		_, err := a.files.Record(ctx, "", item.id(), item.File)
		if err == nil {
			a.count(item, admin.FileStatusInfo{InBucket: 1}, true)
			return
		}
		silent = silent || wire.Code(err) != wire.CodeNotFound
	}
	one, state := admin.FileStatusInfo{Missing: 1}, stateMissing
	if silent {
		one, state = admin.FileStatusInfo{Unreachable: 1}, stateUnreachable
	} else if stored {
		one, state = admin.FileStatusInfo{Lost: 1}, stateLost
	}
	if state != stateMissing {
		a.absent = append(a.absent, item.fileRef)
	}
	one.Examples = []admin.FileProblem{{State: state, App: item.App, Room: item.Room, Seq: item.seq}}
	a.count(item, one, stored)
}

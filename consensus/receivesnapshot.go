package consensus

import (
	"errors"
	"io"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/starling-im/starling/wire"
)

// ServeSnapshot receives one snapshot from node on s, installs it, and closes s.
func (h *Host) ServeSnapshot(node string, s Stream) error {
	defer s.Close()
	release, err := h.trackStream(s)
	if err != nil {
		return err
	}
	defer release()
	r := wire.NewReader(deadlineStream{s}, wire.NodeFrame)
	m, err := r.Raft()
	if err != nil {
		return err
	}
	reply, err := h.receive(node, m, r.Rest(), s)
	_, err2 := deadlineStream{s}.Write(wire.AppendMessage(nil, responseMessage(m.Group, m.Id, reply, err)))
	return errors.Join(err, err2)
}

func (h *Host) receive(node string, m *wire.RaftMessage, data io.Reader, s Stream) (any, error) {
	if err := h.admit(node, m); err != nil {
		return nil, err
	}
	g, head := h.group(m.Group), m.GetSnapshot()
	if g == nil || head == nil || !h.checkEpoch(m.Group, m.Epoch) {
		return nil, wire.Errorf(wire.CodeBadRequest, "the request is not a snapshot of a group on this node")
	}
	if _, err := decodeConfiguration(head.Configuration); err != nil {
		return nil, err
	}
	if term := g.instance().CurrentTerm(); head.Term < term { // Raft would block its main loop to discard the data
		return &raft.InstallSnapshotResponse{RPCHeader: header(h.cfg.Node), Term: term}, nil
	}
	slots := h.receiving
	if h.metered(node) {
		slots = h.receivingMetered
	}
	var waiting atomic.Bool
	waiting.Store(true)
	if head.WantsProgress {
		defer g.reportProgress(s, &waiting)()
	}
	release, err := h.slot(slots)
	waiting.Store(false)
	if err != nil {
		return nil, err
	}
	defer release()
	if err := h.cfg.Admit(m.Group, uint64(head.SizeBytes), true); err != nil {
		return nil, err
	}
	hd := header(node)
	ch := make(chan raft.RPCResponse, 1)
	resp, err := g.deliver(raft.RPC{RespChan: ch, Reader: io.LimitReader(data, int64(head.SizeBytes)), Command: &raft.InstallSnapshotRequest{
		RPCHeader: hd, SnapshotVersion: raft.SnapshotVersionMax, Term: head.Term, Leader: hd.Addr,
		LastLogIndex: head.LastLogIndex, LastLogTerm: head.LastLogTerm,
		Configuration: head.Configuration, ConfigurationIndex: head.ConfigurationIndex, Size: int64(head.SizeBytes),
	}}, ch)
	if err != nil {
		return nil, err
	}
	if errors.Is(resp.Error, errSnapshotRedundant) {
		return &raft.InstallSnapshotResponse{RPCHeader: header(h.cfg.Node), Term: head.Term, Success: true}, nil
	}
	if g.snaps.needsRestart.Swap(false) {
		// Raft still caches the last index of the conflicting log that was just removed, and would
		// reject all further entries.
		g.start(func() { g.restart("its log conflicted with a snapshot") })
	}
	return resp.Response, resp.Error
}

// reportProgress tells the sender of a snapshot to be patient while waiting is set or the install
// advances, until stop is called.
func (g *group) reportProgress(s Stream, waiting *atomic.Bool) (stop func()) {
	stopping, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		for reported := g.snaps.records.Load(); ; {
			select {
			case <-time.After(progressInterval):
			case <-stopping:
				return
			}
			if now := g.snaps.records.Load(); now != reported || waiting.Load() {
				reported = now
				_, _ = deadlineStream{s}.Write(wire.AppendMessage(nil, &wire.RaftMessage{Group: g.cfg.ID})) // the response fails too
			}
		}
	}()
	return func() { close(stopping); <-stopped }
}

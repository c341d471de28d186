package consensus

import (
	"context"
	"errors"
	"io"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/starling-im/starling/wire"
)

// A snapshot has a stream of its own: one frame and the file go to the receiver, and one frame returns.
// Empty frames may precede that, and say that the receiver is waiting for its turn or is installing.

// progressInterval is the time between those frames.
const progressInterval = wire.WriteStall / 4

var errSnapshotOutdated = errors.New("consensus: the log was truncated after the snapshot was chosen")

// InstallSnapshot exports the group's data and sends it. The log keeps the later entries meanwhile.
func (t *transport) InstallSnapshot(id raft.ServerID, _ raft.ServerAddress, r *raft.InstallSnapshotRequest, to *raft.InstallSnapshotResponse, _ io.Reader) error {
	node, g := string(id), t.h.group(t.group)
	if g == nil {
		return errClosed
	}
	if !t.h.cfg.Trust.Shares(node, t.group) {
		return errNotShared
	}
	if err := t.ping(node, r.Term); err != nil {
		return err
	}
	t.progress.update(node, r.Term, func(n *replicaProgress) { n.copied, n.copying, n.copies = r.LastLogIndex, true, n.copies+1 })
	err := g.exportAndSend(node, r, to)
	t.progress.update(node, r.Term, func(n *replicaProgress) {
		if n.copying = false; err != nil || !to.Success {
			n.copied = 0
		}
	})
	return err
}

// ping sends a heartbeat, and returns an error unless the replica answers.
func (t *transport) ping(node string, term uint64) error {
	done := make(chan error, 1)
	heartbeat := &raft.AppendEntriesRequest{RPCHeader: header(t.h.cfg.Node), Term: term}
	t.append(t.h.peer(node), heartbeat, new(raft.AppendEntriesResponse), 0, func(err error) { done <- err })
	return <-done
}

func (g *group) exportAndSend(node string, r *raft.InstallSnapshotRequest, to *raft.InstallSnapshotResponse) error {
	for _, slots := range []chan struct{}{g.h.peer(node).copying, g.h.sending} {
		release, err := g.h.slot(slots)
		if err != nil {
			return err
		}
		defer release()
	}
	if first, _ := g.logs.FirstIndex(); first > r.LastLogIndex+1 {
		return errSnapshotOutdated
	}
	name := g.snaps.newFile("export")
	if err := g.snaps.export(name); err != nil {
		return err
	}
	defer func() { _ = g.h.cfg.FS.Remove(g.snaps.path(name)) }()
	f, err := g.h.cfg.FS.Open(g.snaps.path(name))
	if err != nil {
		return g.h.s.fail(err)
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return g.h.s.fail(err)
	}
	reply, err := g.sendSnapshot(node, f, &wire.InstallSnapshot{
		Term: r.Term, LastLogIndex: r.LastLogIndex, LastLogTerm: r.LastLogTerm, Configuration: r.Configuration,
		ConfigurationIndex: r.ConfigurationIndex, SizeBytes: uint64(info.Size()), WantsProgress: true,
	})
	if err == nil {
		*to = raft.InstallSnapshotResponse{RPCHeader: header(node), Term: reply.Term, Success: reply.Success}
	}
	return err
}

func (g *group) sendSnapshot(node string, data io.Reader, head *wire.InstallSnapshot) (*wire.InstallSnapshotReply, error) {
	ctx, cancel := context.WithTimeout(g.h.ctx, dialTimeout)
	defer cancel()
	s, err := g.h.cfg.Dial(ctx, node, true)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	defer context.AfterFunc(g.h.ctx, func() { _ = s.Close() })()
	var sent atomic.Bool
	var response *wire.RaftMessage
	responded := make(chan error, 1)
	go func() {
		var err error
		response, err = awaitSnapshotReply(s, &sent)
		responded <- err
	}()
	w := deadlineStream{s}
	_, err = w.Write(wire.AppendMessage(nil, &wire.RaftMessage{Group: g.cfg.ID, Epoch: g.epoch, Id: 1, Body: &wire.RaftMessage_Snapshot{Snapshot: head}}))
	if err == nil {
		_, err = io.Copy(w, data)
	}
	if err != nil {
		return nil, err
	}
	sent.Store(true)
	_ = s.SetReadDeadline(time.Now().Add(installTimeout)) // it fails if the receiver has answered and closed the stream
	if err := <-responded; err != nil {
		return nil, err
	}
	if response.GetSnapshotReply() == nil {
		return nil, wire.Errorf(wire.CodeInternal, "%s did not install the snapshot: %s", node, response.Error)
	}
	return response.GetSnapshotReply(), nil
}

// awaitSnapshotReply returns the receiver's response. Each report of progress extends the stream's deadline.
func awaitSnapshotReply(s Stream, sent *atomic.Bool) (*wire.RaftMessage, error) {
	for r := wire.NewReader(s, wire.NodeFrame); ; {
		m, err := r.Raft()
		if err != nil || m.Body != nil || m.Error != "" {
			return m, err
		}
		if sent.Load() {
			_ = s.SetReadDeadline(time.Now().Add(installTimeout)) // a broken stream fails the next read
		} else {
			_ = s.SetWriteDeadline(time.Now().Add(wire.WriteStall))
		}
	}
}

// deadlineStream fails a read or write that blocks for wire.WriteStall.
type deadlineStream struct{ s Stream }

func (s deadlineStream) Write(b []byte) (int, error) {
	if err := s.s.SetWriteDeadline(time.Now().Add(wire.WriteStall)); err != nil {
		return 0, err
	}
	return s.s.Write(b)
}

func (s deadlineStream) Read(b []byte) (int, error) {
	if err := s.s.SetReadDeadline(time.Now().Add(wire.WriteStall)); err != nil {
		return 0, err
	}
	return s.s.Read(b)
}

package bot

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf16"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// approvalTimeout is how long a tool call waits for the asker's decision.
	approvalTimeout = 5 * time.Minute
	// maxDecisions limits the decisions that a job holds. The oldest are dropped.
	maxDecisions = 16
	// decisionTimeout bounds the wait of admin.ApproveToolCall for its decision to be committed,
	// and decisionPoll is how often it looks.
	decisionTimeout, decisionPoll = 5 * time.Second, 20 * time.Millisecond

	approvalHeading = "Approval needed: "
)

// answerKey names an answer by its message.
type answerKey struct {
	id  room.ID
	seq uint64
}

// decision approves or denies a tool call. One from an operation names the call. One from a
// message has its seq, and applies only to a call that was waiting by then.
type decision struct {
	call    string
	seq     uint64
	approve bool
}

// decide passes a decision to a job.
func (j *job) decide(d decision) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if !slices.Contains(j.decisions, d) {
		j.decisions = append(j.decisions[max(0, len(j.decisions)+1-maxDecisions):], d)
	}
	select {
	case j.decided <- struct{}{}:
	default:
	}
}

// decisionOn returns the first decision that applies to a call.
func (j *job) decisionOn(c *callRecord) (approve, found bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	i := slices.IndexFunc(j.decisions, func(d decision) bool { return d.call == c.ID || d.seq > c.After })
	return i >= 0 && j.decisions[i].approve, i >= 0
}

// awaitingIn returns the seq of the job's answer if that waits for an approval, and else 0.
func (j *job) awaitingIn() uint64 {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.asking
}

// setAwaiting makes a job known to decisions, or unknown again.
func (s *Service) setAwaiting(j *job, seq uint64, awaiting bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	j.mu.Lock()
	defer j.mu.Unlock()
	key := answerKey{j.id, seq}
	if j.asking = 0; awaiting {
		s.awaiting[key], j.asking = j, seq
	} else if s.awaiting[key] == j {
		delete(s.awaiting, key)
	}
}

// awaitApproval waits for the asker's decision on a call. refusal is empty if it is approved.
func (a *answer) awaitApproval(ctx context.Context, c *callRecord) (refusal string, err error) {
	a.s.setAwaiting(a.job, a.w.Seq(), true)
	defer a.s.setAwaiting(a.job, a.w.Seq(), false)
	a.paragraph(fmt.Sprintf("%s`%s %s`. Send /approve or /deny.", approvalHeading, c.Name, inlineJSON(c.Arguments)))
	defer func() {
		decision := " Approved."
		if refusal != "" || err != nil {
			decision = " Not approved."
		}
		a.text = append(a.text, decision...)
		_ = a.w.Append(decision, "") // the record has the decision too
	}()
	timeout := time.NewTimer(approvalTimeout)
	defer timeout.Stop()
	for {
		if approve, found := a.job.decisionOn(c); approve {
			return "", nil
		} else if found {
			return "The user did not approve this call.", nil
		}
		select {
		case <-a.job.decided:
		case <-timeout.C:
			return "The user did not approve this call in time.", nil
		case <-ctx.Done():
			return "", context.Cause(ctx)
		}
	}
}

// inlineJSON writes JSON on one line, and escapes the characters that could end a code span or
// hide text.
func inlineJSON(text string) string {
	var out strings.Builder
	for _, r := range text {
		switch {
		case r == '\n' || r == '\r' || r == '\t':
			out.WriteByte(' ')
		case r == '`' || !unicode.IsPrint(r):
			for _, unit := range utf16.AppendRune(nil, r) {
				fmt.Fprintf(&out, `\u%04x`, unit)
			}
		default:
			out.WriteRune(r)
		}
	}
	return out.String()
}

// approve handles admin.ApproveToolCall.
func (s *Service) approve(ctx context.Context, p relay.Peer, a admin.ApproveToolCallArgs) (none admin.ToolCallDecision, err error) {
	if a.Approve != "true" && a.Approve != "false" {
		return none, wire.Errorf(wire.CodeBadRequest, "invalid decision %.40q: must be true or false", a.Approve)
	}
	id := room.ID{App: p.App, Room: a.Room}
	if err := id.Validate(); err != nil {
		return none, cluster.WireError(err)
	}
	args := peerop.ApproveToolCallArgs{App: p.App, Room: a.Room, Seq: a.Seq, Call: a.Call, User: p.User, Approve: a.Approve == "true"}
	return router.AtRoom(ctx, s.cfg.Router, id, func(group uint32) (admin.ToolCallDecision, error) {
		return query.CallLeader(ctx, s.cfg.Registry, group, peerop.ApproveToolCall, args)
	})
}

// approveAtLeader handles peerop.ApproveToolCall. It reports what the room has committed, so a
// decision that a failover loses is never confirmed.
func (s *Service) approveAtLeader(ctx context.Context, _ relay.Peer, a peerop.ApproveToolCallArgs) (none admin.ToolCallDecision, err error) {
	ctx, cancel := context.WithTimeout(ctx, decisionTimeout)
	defer cancel()
	id := room.ID{App: a.App, Room: a.Room}
	loc, err := s.cfg.Router.Find(ctx, id)
	if err == nil {
		err = s.cfg.Replicas.Host().Barrier(ctx, loc.Group)
	}
	if err != nil {
		return none, err
	}
	for ; ctx.Err() == nil; backoff.Sleep(ctx, decisionPoll) {
		status, err := s.callStatus(roomRef{s, loc.Group, id}, a)
		switch {
		case err != nil && !loc.Exists && wire.Code(err) == wire.CodeUnavailable:
			return none, noCall(a)
		case err != nil:
			return none, err
		case status != statusAwaiting && a.Approve == (status == statusDenied):
			return none, wire.Errorf(wire.CodeConflict, "tool call %q is already decided: its status is %s", a.Call, status)
		case status != statusAwaiting:
			return admin.ToolCallDecision{Status: status}, nil
		}
		s.mu.Lock()
		j := s.awaiting[answerKey{id, a.Seq}]
		s.mu.Unlock()
		if j != nil {
			j.decide(decision{call: a.Call, approve: a.Approve})
		}
	}
	return none, wire.Errorf(wire.CodeUnavailable, "the answer is moving to another node; try again").After(cluster.RetryDelay)
}

// callStatus returns the committed status of a call, if the user may decide on it.
func (s *Service) callStatus(r roomRef, a peerop.ApproveToolCallArgs) (string, error) {
	var message room.Event
	var asker string
	err := r.read(func(v view) {
		if room.MayRead(v.store, v.id, a.User) {
			message = v.message(a.Seq, a.User)
			asker = v.stored(detailOf(&message).ReplyTo).User
		}
	})
	if err != nil {
		return "", err
	}
	stream := streamOf(&message)
	calls := decodeRecord(stream.Data).Tools
	i := slices.IndexFunc(calls, func(c callRecord) bool { return c.ID == a.Call })
	switch {
	case i < 0:
		return "", noCall(a)
	case asker != a.User:
		return "", wire.Errorf(wire.CodeForbidden, "only the user who asked the bot may decide on tool call %q", a.Call)
	case calls[i].Status == statusAwaiting && stream.State != room.StreamOpen:
		return statusDenied, nil
	}
	return calls[i].Status, nil
}

func noCall(a peerop.ApproveToolCallArgs) error {
	return wire.Errorf(wire.CodeNotFound, "message %d in room %q has no tool call %.80q", a.Seq, a.Room, a.Call)
}

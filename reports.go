package starling

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Reports of an app are messages in a room that only its server reads: that of a user whom no token
// should name, for notes. Each is of who reports, and about who is reported, so that it goes with all
// that is of either. Who closes one edits it.
const reporter = "starling/reports"

var reportsRoom = room.DirectID(reporter, reporter)

// reportType is the type of these messages.
const reportType = "report"

// ReportInfo is a message that a user has reported, and one row of the answer to the query
// "reports".
type ReportInfo struct {
	ID     uint64 `json:"id,omitzero"`
	TS     int64  `json:"ts,omitzero"` // when it was reported, Unix ms
	By     string `json:"by"`
	Reason string `json:"reason"`
	Note   string `json:"note,omitempty"`
	// The message as it was then.
	Room string `json:"room"`
	Seq  uint64 `json:"seq"`
	User string `json:"user"`
	Type string `json:"type,omitempty"`
	Text string `json:"text"`
	Said int64  `json:"said"` // Unix ms
	// Outcome is what was done, "" as long as the report is open.
	Outcome  string `json:"outcome,omitempty"`
	ClosedBy string `json:"closed_by,omitempty"`
}

// ReportsInfo is the answer to the query "reports".
type ReportsInfo struct {
	Reports []ReportInfo `json:"reports"` // the newest first
	// Before is where the next page begins, 0 = there is none.
	Before uint64 `json:"before,omitzero"`
}

const (
	queryReport      = "reports.add"   // ROOM SEQ REASON NOTE [USER for whom a server reports]
	queryReports     = "reports"       // [BEFORE]
	queryReportClose = "reports.close" // ID OUTCOME [USER who closes it]

	// reasonBytes bounds a reason, noteBytes a note and an outcome, and reportsPage an answer.
	reasonBytes = 64
	noteBytes   = 2 << 10
	reportsPage = 20
	// reportMore is what an outcome takes at most, as JSON; of a message that is longer than what is
	// left the beginning is kept.
	reportMore = 14 << 10
)

// reportsPerMinute is how many messages a user may report at a node.
const reportsPerMinute = 10

// reporters counts what users have reported in this minute.
type reporters struct {
	mu    sync.Mutex
	since time.Time
	by    map[relay.Peer]int
}

func (r *reporters) may(p relay.Peer, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if now.Sub(r.since) >= time.Minute {
		r.since, r.by = now, map[relay.Peer]int{}
	}
	r.by[p]++
	return r.by[p] <= reportsPerMinute
}

var reportQueries = map[string]arity{queryReport: {4, 5}, queryReports: {0, 1}, queryReportClose: {2, 3}}

// reportQuery answers who reports messages, or looks after that; ok is false if it is nothing of
// this.
func (n *Node) reportQuery(ctx context.Context, p relay.Peer, q *wire.Query) (answer []byte, ok bool, err error) {
	bounds, ok := reportQueries[q.What]
	if !ok {
		return nil, false, nil
	}
	if err := bounds.count(q); err != nil {
		return nil, true, err
	}
	var result any
	a := append(q.Args, "")
	switch q.What {
	case queryReport:
		result, err = n.report(ctx, p, a)
	case queryReports:
		result, err = n.reports(ctx, p, a[0])
	case queryReportClose:
		result, err = n.closeReport(ctx, p, a)
	}
	if err != nil {
		return nil, true, err
	}
	answer, err = json.Marshal(result)
	return answer, true, err
}

// report puts a message that the user may read into the room of reports, once for each user.
func (n *Node) report(ctx context.Context, p relay.Peer, a []string) (is ReportInfo, err error) {
	is = ReportInfo{By: p.User, Room: a[0], Reason: a[2], Note: a[3]}
	if a[4] != "" && a[4] != p.User {
		if is.By = a[4]; !p.ActAs {
			return is, wire.Errorf(wire.CodeForbidden, "the token does not allow to act as %q", a[4])
		}
	}
	is.Seq, err = strconv.ParseUint(a[1], 10, 53)
	switch {
	case !p.ActAs && !n.reporters.may(p, time.Now()):
		return is, wire.Errorf(wire.CodeRateLimited, "a user reports at most %d messages a minute", reportsPerMinute).After(time.Minute)
	case err != nil || is.Seq == 0:
		return is, wire.Errorf(wire.CodeBadRequest, "%q is not the number of a message", a[1])
	case is.Reason == "" || len(is.Reason) > reasonBytes || len(is.Note) > noteBytes:
		return is, wire.Errorf(wire.CodeBadRequest, "a report has a reason of 1 to %d bytes, and a note of at most %d", reasonBytes, noteBytes)
	}
	e, err := n.saidNow(ctx, room.ID{App: p.App, Room: is.Room}, is.Seq, p.Reader())
	if err != nil {
		return is, err
	}
	is.User, is.Type, is.Text, is.Said = e.User, e.Type, e.Content, e.TsMs
	for text, _ := json.Marshal(is); len(text) > room.ContentBytes-reportMore; text, _ = json.Marshal(is) {
		is.Text = strings.ToValidUTF8(is.Text[:len(is.Text)/2], "")
	}
	once := sha256.Sum256([]byte(is.By + "\n" + is.Room + "\n" + a[1]))
	c := room.Command{ClientMsgID: fmt.Sprintf("report-%x", once[:16]), Kind: room.Message, Type: reportType, Detail: &room.Detail{Silent: true}}
	ack, err := n.keepReport(ctx, p, c, is)
	if wire.Code(err) == wire.CodeNotFound { // it is the first one, and only the reporter can begin the room
		begin := room.Command{ID: room.ID{App: p.App, Room: reportsRoom}, User: reporter, ClientMsgID: "begin", Kind: room.Message, Detail: c.Detail}
		if _, err = n.sendWait(ctx, begin); err == nil {
			ack, err = n.keepReport(ctx, p, c, is)
		}
	}
	if wire.Code(err) == wire.CodeConflict {
		return is, wire.Errorf(wire.CodeExists, "%s has reported message %d before", is.By, is.Seq)
	}
	is.ID, is.TS = ack.GetSeq(), ack.GetTsMs()
	return is.shownTo(p), err
}

// shownTo leaves the message out for a token that may not read its room: a report is no way round that.
func (is ReportInfo) shownTo(p relay.Peer) ReportInfo {
	if !p.Grants(grant.Read, is.Room) {
		is.User, is.Type, is.Text, is.Said = "", "", "", 0
	}
	return is
}

// saidNow returns a message with the text that it has now.
func (n *Node) saidNow(ctx context.Context, id room.ID, seq uint64, reader string) (*wire.Event, error) {
	h := &wire.History{AfterSeq: seq - 1, Limit: 1, User: reader, Linearizable: true}
	page, err := n.pageOf(ctx, id, h, wire.PageBytes)
	if err == nil && !page.Barred && len(page.Events) > 0 && page.Events[0].Seq == seq {
		h.Folded, h.BeforeSeq, h.Thread = true, seq+1, page.Events[0].GetDetail().GetThread()
		page, err = n.pageOf(ctx, id, h, wire.PageBytes)
	}
	if err != nil {
		return nil, err
	}
	if page.Barred || len(page.Events) == 0 || page.Events[0].Seq != seq || page.Events[0].Kind > wire.Kind_KIND_ACTION || len(page.Events[0].Removed) > 0 {
		return nil, wire.Errorf(wire.CodeNotFound, "there is no message %d in %s", seq, id.Room)
	}
	return page.Events[0], nil
}

// keepReport says a report in its room.
func (n *Node) keepReport(ctx context.Context, p relay.Peer, c room.Command, is ReportInfo) (*wire.Ack, error) {
	text, err := json.Marshal(is)
	if err != nil {
		return nil, err
	}
	c.ID, c.User, c.Sender, c.Rank, c.Content = room.ID{App: p.App, Room: reportsRoom}, is.By, p.User, room.Owner, string(text)
	detail := *c.Detail
	detail.Subject, c.Detail = is.User, &detail
	settle, err := n.admission.Admit(&n.usage.account(p.App).Account, c.ID, p.User)
	if err != nil {
		return nil, err
	}
	return waitAck(ctx, func(done func(*wire.Ack, error)) {
		n.bring(c, n.flights.clock.Load(), func(ack *wire.Ack, err error) {
			settle(err)
			done(ack, err)
		})
	})
}

// reports returns a page of those of an app.
func (n *Node) reports(ctx context.Context, p relay.Peer, before string) (all ReportsInfo, err error) {
	h := &wire.History{Folded: true, Newest: true, Limit: reportsPage, Linearizable: true}
	if before != "" {
		if h.BeforeSeq, err = strconv.ParseUint(before, 10, 53); err != nil {
			return all, wire.Errorf(wire.CodeBadRequest, "%q is not the number of a report", before)
		}
	}
	all.Reports = []ReportInfo{}
	page, err := n.pageOf(ctx, room.ID{App: p.App, Room: reportsRoom}, h, listBytes/2)
	if err != nil {
		return all, err
	}
	for i := range page.Events {
		if is, ok := reportOf(page.Events[len(page.Events)-1-i]); ok {
			all.Reports = append(all.Reports, is.shownTo(p))
		}
	}
	if page.FirstSeq > page.CutSeq+1 && len(page.Events) > 0 {
		all.Before = page.FirstSeq
	}
	return all, nil
}

func reportOf(e *wire.Event) (is ReportInfo, ok bool) {
	if json.Unmarshal([]byte(e.Content), &is) != nil { // it is not kept any more
		return is, false
	}
	is.ID, is.TS = e.Seq, e.TsMs
	return is, true
}

// closeReport notes what was done, once.
func (n *Node) closeReport(ctx context.Context, p relay.Peer, a []string) (is ReportInfo, err error) {
	id, err := strconv.ParseUint(a[0], 10, 53)
	if err != nil || id == 0 {
		return is, wire.Errorf(wire.CodeBadRequest, "%q is not the number of a report", a[0])
	}
	if a[1] == "" || len(a[1]) > noteBytes {
		return is, wire.Errorf(wire.CodeBadRequest, "what was done is said in 1 to %d bytes", noteBytes)
	}
	e, err := n.saidNow(ctx, room.ID{App: p.App, Room: reportsRoom}, id, "")
	found := false
	if err == nil {
		is, found = reportOf(e)
	}
	if !found {
		return is, wire.Errorf(wire.CodeNotFound, "there is no report %d", id)
	}
	by := p.User
	if a[2] != "" {
		by = a[2]
	}
	if is.Outcome != "" && (is.Outcome != a[1] || is.ClosedBy != by) {
		return is, wire.Errorf(wire.CodeExists, "%s has closed report %d: %s", is.ClosedBy, id, is.Outcome)
	}
	is.Outcome, is.ClosedBy = a[1], by
	closed := is
	closed.ID, closed.TS = 0, 0 // the event says these
	_, err = n.keepReport(ctx, p, room.Command{ClientMsgID: fmt.Sprint("close-", id), Kind: room.Edit, Detail: &room.Detail{Target: id}}, closed)
	if wire.Code(err) == wire.CodeConflict {
		err = wire.Errorf(wire.CodeExists, "somebody has just closed report %d", id)
	}
	return is.shownTo(p), err
}

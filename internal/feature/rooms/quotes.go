package rooms

import (
	"cmp"
	"context"
	"encoding/json"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// quoteLife is how long a closed report keeps its copy of the message, for appeals. An open report
// always keeps it: otherwise an abuser could destroy the evidence by deleting the message.
const quoteLife = 30 * 24 * time.Hour

const (
	// currentQuotesTimeout limits the wait for the rooms of a page of reports.
	currentQuotesTimeout = 2 * time.Second
	// maxCurrentQuoteBytes limits what addCurrentQuotes adds to a report, so that a page fits its response.
	maxCurrentQuoteBytes = query.MaxListBytes / 2 / reportsPageSize
)

// quote copies a message into its report.
func quote(r *admin.ReportInfo, e *wire.Event) {
	r.User, r.Type, r.Text, r.Said, r.Thread = e.User, e.Type, e.Content, e.TsMs, e.Detail.GetThread()
	r.Attachments, r.ForwardedFrom = rawJSON(e.Detail.GetAttachments()), e.Detail.GetForward().GetUser()
	if r.ForwardedFrom == "" { // erasing the forwarder would not find their metadata here
		r.Metadata = rawJSON(e.Detail.GetMetadata())
	}
}

func withoutQuote(r admin.ReportInfo) admin.ReportInfo {
	r.Type, r.Text, r.Metadata, r.Attachments, r.UnverifiedText = "", "", "", "", ""
	return r
}

// addCurrentQuotes shows the message in each open report that could not store it. A report stays as
// it is if its message is deleted, or if this node may not serve or cannot reach its room.
func (s *Service) addCurrentQuotes(ctx context.Context, p relay.Peer, reports []admin.ReportInfo) {
	ctx, cancel := context.WithTimeout(ctx, currentQuotesTimeout)
	defer cancel()
	var reads sync.WaitGroup
	defer reads.Wait()
	for i, r := range reports {
		if r.Outcome != "" || r != withoutQuote(r) {
			continue
		}
		reads.Go(func() {
			e, err := s.currentMessage(ctx, room.ID{App: p.App, Room: r.Room}, r.Seq, p.Reader())
			if err != nil || e.TsMs != r.Said { // after a restore, the seq may be another message's
				return
			}
			limit := jsonSize(r) + maxCurrentQuoteBytes
			quote(&reports[i], e)
			truncateReport(&reports[i], limit)
		})
	}
}

// DropQuotes returns a function that removes the quoted message from a decrypted event of a
// ReportsRoom, and reports whether it did. It does so if the report has been closed for quoteLife,
// or if the erased user, who may be "", wrote or forwarded the message. The room and the seq remain.
func DropQuotes(now time.Time, erased string) func(room.Reader, replica.Decoder, room.ID, *room.Event) bool {
	return func(r room.Reader, decode replica.Decoder, id room.ID, e *room.Event) bool {
		var report admin.ReportInfo
		if e.Detail == nil || json.Unmarshal([]byte(e.Content), &report) != nil {
			return false
		}
		current, _ := room.Folded(r, decode, id, cmp.Or(e.Detail.Target, e.Seq), room.Range{})
		expired := current.Edited != 0 && now.Sub(time.UnixMilli(current.Edited)) >= quoteLife
		byErased := erased != "" && (report.User == erased || report.ForwardedFrom == erased)
		bare := withoutQuote(report)
		if bare == report || !expired && !byErased {
			return false
		}
		content, _ := json.Marshal(bare) // strings and numbers
		e.Content = string(content)
		return true
	}
}

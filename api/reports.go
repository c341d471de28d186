package api

import (
	"cmp"
	"context"
	"strconv"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/gateway/apiv1"
	"github.com/starling-im/starling/wire"
)

func reportOf(r admin.ReportInfo) *apiv1.Report {
	report := &apiv1.Report{
		ReportId: r.ID, Time: timeOf(r.TS), User: r.By, Reason: r.Reason, Note: r.Note, Outcome: r.Outcome, ClosedBy: r.ClosedBy, UnverifiedText: r.UnverifiedText,
		Message: &apiv1.Message{
			Room: r.Room, Seq: r.Seq, Thread: r.Thread, User: r.User, Type: r.Type, Content: r.Text, Time: timeOf(r.Said),
			Metadata: metadataOf(string(r.Metadata)), Attachments: attachmentsOf(string(r.Attachments)),
		},
	}
	if r.ForwardedFrom != "" {
		report.Message.Forward = &apiv1.Forward{User: r.ForwardedFrom}
	}
	return report
}

func (service) ReportMessage(ctx context.Context, r *apiv1.ReportMessageRequest) (*apiv1.Report, error) {
	is, err := query(ctx, admin.AddReport, admin.AddReportArgs{Room: r.Room, Seq: r.Seq, Reason: r.Reason, Note: r.Note, User: r.ActAs, Text: r.Text})
	if err != nil {
		return nil, err
	}
	return reportOf(is), nil
}

func (service) ListReports(ctx context.Context, r *apiv1.ListReportsRequest) (*apiv1.ListReportsResponse, error) {
	before, err := strconv.ParseUint(cmp.Or(r.PageToken, "0"), 10, 53)
	if err != nil {
		return nil, wire.Errorf(wire.CodeBadRequest, "invalid page_token %q: must be a report ID", r.PageToken)
	}
	page, err := query(ctx, admin.Reports, admin.ReportsArgs{Before: before})
	if err != nil {
		return nil, err
	}
	answer := &apiv1.ListReportsResponse{}
	for _, is := range page.Reports {
		if r.Closed || is.Outcome == "" {
			answer.Reports = append(answer.Reports, reportOf(is))
		}
	}
	if page.Before > 0 {
		answer.NextPageToken = strconv.FormatUint(page.Before, 10)
	}
	return answer, nil
}

func (service) CloseReport(ctx context.Context, r *apiv1.CloseReportRequest) (*apiv1.Report, error) {
	is, err := query(ctx, admin.CloseReport, admin.CloseReportArgs{Report: r.ReportId, Outcome: r.Outcome, User: r.ActAs})
	if err != nil {
		return nil, err
	}
	return reportOf(is), nil
}

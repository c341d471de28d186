package api

import (
	"context"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/gateway/apiv1"
)

var severities = map[string]apiv1.Severity{
	admin.SeverityInfo:     apiv1.Severity_SEVERITY_INFO,
	admin.SeverityWarning:  apiv1.Severity_SEVERITY_WARNING,
	admin.SeverityCritical: apiv1.Severity_SEVERITY_CRITICAL,
}

func (service) ListFindings(ctx context.Context, _ *apiv1.ListFindingsRequest) (*apiv1.ListFindingsResponse, error) {
	d, err := query(ctx, admin.Doctor, admin.NoArgs{})
	if err != nil {
		return nil, err
	}
	list := &apiv1.ListFindingsResponse{Node: d.Node, Nodes: uint32(d.Nodes), Responding: uint32(d.Responding), Omitted: uint32(d.Omitted)}
	for _, f := range d.Findings {
		list.Findings = append(list.Findings, &apiv1.Finding{
			Code: f.Code, Severity: severities[f.Severity], Subject: f.Subject, Summary: f.Summary,
			Evidence: f.Evidence, Cause: f.Cause, Command: f.Command, Runbook: f.Runbook,
		})
	}
	return list, nil
}

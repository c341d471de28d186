package sitegate

import (
	"maps"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/peerop"
)

func (s scope) hasUsage(r peerop.UsageRecord) bool { return s.hasApp(r.App) && s.hasNode(r.Node) }

// mayReportUsage also allows the record without an app, which says what a node has measured.
func (s scope) mayReportUsage(r peerop.UsageRecord) bool {
	return s.hasUsage(r) || r.App == "" && s.hasNode(r.Node)
}

// trimDisplaced keeps a site from causing redirects for the rooms of other apps.
func trimDisplaced(s scope, page *peerop.DisplacedPage) {
	rows(func(s scope, r peerop.DisplacedRoom) bool { return s.reaches(r.App, r.Group) })(s, &page.Rooms)
}

func trimMoved(s scope, page *peerop.MovedPage) {
	rows(func(s scope, r peerop.RoomLocation) bool { return s.hasApp(r.App) })(s, &page.Rooms)
}

func trimHealth(s scope, r *peerop.HealthReport) {
	rows(func(s scope, r peerop.ReplicaHealth) bool { return s.hasGroup(r.Group) })(s, &r.Replicas)
	rows(func(s scope, f peerop.Failure) bool { return s.hasApp(f.App) })(s, &r.Failures)
	rows(func(s scope, a peerop.Anomaly) bool { return a.Region == "" || s.isRegion(a.Region) })(s, &r.Anomalies)
	rows(func(s scope, d peerop.Duplicate) bool { return s.hasNode(d.Node) })(s, &r.Duplicates)
	rows(func(s scope, e peerop.UnfinishedErasures) bool { return s.hasApp(e.App) })(s, &r.Erasures)
	rows(scope.isRegion)(s, &r.Signs)
	maps.DeleteFunc(r.ContentKeys, func(app string, _ []string) bool { return !s.hasApp(app) })
}

func trimFileAudit(s scope, a *peerop.FileAudit) {
	rows(scope.hasGroup)(s, &a.Groups)
	rows(func(s scope, p admin.FileProblem) bool { return s.hasApp(p.App) })(s, &a.Status.Examples)
}

// trimPurges keeps a site from releasing the name of an app that other groups still hold.
func trimPurges(s scope, nodes *[]peerop.NodePurges) {
	rows(func(s scope, n peerop.NodePurges) bool { return n.Node == s.node })(s, nodes)
	for i := range *nodes {
		rows(func(s scope, r peerop.ReplicaPurges) bool { return s.hasGroup(r.Group) })(s, &(*nodes)[i].Replicas)
		rows(func(s scope, group uint32) bool { return group == 0 || s.hasGroup(group) })(s, &(*nodes)[i].Unpurged)
		rows(func(s scope, app string) bool { return s.hasApp(app) })(s, &(*nodes)[i].UnpurgedApps)
	}
}

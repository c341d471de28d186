package admin

import "github.com/starling-im/starling/directory"

// A backup contains the apps of the directory with their keys, home regions and rules,
// except the system app.
var (
	// ExportApps returns a page of apps.
	ExportApps = Define[ExportAppsArgs, []directory.App](Spec{Name: "apps.copy", Permission: OperatorManage, Audit: AuditLeadingArgs})
	// ImportApp creates an app, either a new one or one from a backup.
	ImportApp = Define[ImportAppArgs, AdoptedInfo](Spec{Name: "apps.adopt", Permission: OperatorManage, Audit: AuditLeadingArgs})
	// RecordBackup reports that a complete backup of all apps has just ended. It returns the nodes
	// whose metrics now show that.
	RecordBackup = Define[NoArgs, []string](Spec{Name: "backup.record", Permission: OperatorManage, Audit: AuditAllArgs})
)

// ExportAppsArgs are the arguments of [ExportApps].
type ExportAppsArgs struct {
	After string `arg:"optional"` // the last app of the previous page
}

// ImportAppArgs are the arguments of [ImportApp].
type ImportAppArgs struct {
	ID  string
	App directory.App `arg:"json"`
	// Homes are regions, separated by commas. They replace each list of home regions
	// of which the mesh has none.
	Homes string `arg:"optional"`
}

// AdoptedInfo is the result of [ImportApp].
type AdoptedInfo struct {
	// Present reports that an app of that name exists. It is left unchanged.
	Present bool     `json:"present"`
	Homes   []string `json:"homes"`
}

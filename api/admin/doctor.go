package admin

// The severities of a Finding.
const (
	SeverityCritical = "critical" // users are affected, or soon will be
	SeverityWarning  = "warning"  // the cluster works, but needs attention
	SeverityInfo     = "info"     // unusual, and possibly intended
)

// Finding is a problem of the cluster, with its probable cause and the next step.
// It never contains message text, room names, URLs of hooks or secrets.
type Finding struct {
	// Code identifies the kind of problem, such as "node_down". docs/guide/doctor.md lists them.
	Code     string `json:"code"`
	Severity string `json:"severity"`
	// Subject names what is affected: nodes, groups, a link, a zone, an app or a setting.
	Subject string `json:"subject"`
	Summary string `json:"summary"`
	// Evidence lists the observations behind the finding, one per line.
	Evidence []string `json:"evidence"`
	Cause    string   `json:"cause"`
	// Command is a shell command to run next. It changes nothing.
	Command string `json:"command"`
	// Runbook is the URL of the instructions for this kind of problem.
	Runbook string `json:"runbook"`
}

// Diagnosis is the result of Doctor.
type Diagnosis struct {
	// Findings are ranked: the most severe first, and a cause before its consequences.
	Findings []Finding `json:"findings"`
	// Node made the diagnosis. Of the cluster's Nodes, Responding answered it.
	Node       string `json:"node"`
	Nodes      int    `json:"nodes"`
	Responding int    `json:"responding"`
	// Notes describe what is no fault, such as why a region holds no rooms.
	Notes []string `json:"notes,omitempty"`
	// Omitted counts the lowest-ranked findings that did not fit into the answer.
	Omitted int `json:"omitted,omitzero"`
}

// Doctor examines every reachable node and reports the cluster's problems. It needs no quorum.
var Doctor = Define[NoArgs, Diagnosis](Spec{Name: "doctor", Permission: OperatorRead})

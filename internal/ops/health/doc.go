// Package health finds and predicts the problems of a cluster.
//
// Each node keeps a bounded history of its own signals (history.go), and sends nothing until
// it is asked. The node that serves admin.Doctor collects a report from every node it can
// reach, so a diagnosis needs no quorum. The rules are a pure function of those reports
// (diagnose.go and rules_*.go). Reports and findings hold measurements and names, never text
// from users, logs or other servers.
//
// With the setting shift_leaders, the directory's leader also moves leadership off a
// degrading node (shift.go).
//
// To add a finding, list its code in catalog, write a rule, and document it in
// docs/guide/doctor.md.
package health

// Package status reports the state of a node and its cluster to operators: metrics,
// lists of members, groups and links, consistency checks, the log and debug profiles.
//
// It exports the metrics of the packages that do not know Prometheus, such as mesh, relay
// and consensus. Other components supply their own collectors and checks.
package status

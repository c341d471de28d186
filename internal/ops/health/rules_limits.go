package health

import (
	"fmt"
	"time"

	"github.com/starling-im/starling/api/admin"
)

const (
	raiseOpenFiles = "Raise the open file limit (LimitNOFILE in systemd, or ulimit -n) and restart the node, or add a node."
	raiseSessions  = "Add a node, or give it more memory, which raises the default of max_sessions."
	sharedAddress  = "If the address is a proxy, add it to trusted_proxies. If many users share it, raise "
	connectStorm   = "Many clients connected at once, as after a node's failure. They retry. If it lasts, add a node."
	raiseQuota     = "The metric starling_quota_used_ratio names the app. Raise its quota with edge-node apps quota."
)

// limits describes the keys of Config.Refusals. A limit that only paces clients, or that one user
// reaches alone, is no problem of the cluster, and is reported as information.
var limits = []struct {
	key, name string
	problem   bool
	cause     string
}{
	{"open_files", "open files", true, "Each WebSocket or SSE session needs an open file. " + raiseOpenFiles},
	{"http_connections", "HTTP connections", true, "They may use a quarter of the process's open files. " + raiseOpenFiles},
	{"connections", "connections per node", true, "The node is full. " + raiseSessions},
	{"app_share", "one app's share of a node's connections", true, "The remaining connections are reserved for other apps. " + raiseSessions},
	{"subscribed_rooms", "rooms with subscribers", true, "The node, or one app's share of it, is full. Add a node."},
	{"api_callers", "concurrent API callers", true, "Too many users of one app have calls in progress. Spread the calls over more nodes."},
	{"connections_per_address", "unauthenticated connections per address", true, sharedAddress + "connections_per_address. Low limits of sessions or open files lower its default, so check those first."},
	{"guests_per_address", "guests per address", true, sharedAddress + "guests_per_address."},
	{"pending_sends", "pending sends", true, "Rooms are unreachable, and the queue for them is full. Restore their quorum or the uplink."},
	{"connection_quota", "an app's connections", true, raiseQuota},
	{"storage_quota", "an app's stored events or files", true, raiseQuota},
	{"daily_quota", "an app's daily use of models, functions or calls", true, raiseQuota},
	{"connect_rate_per_address", "new sessions per second and address", false, sharedAddress + "connect_rate_per_address."},
	{"connect_rate", "new sessions per second", false, connectStorm},
	{"handshakes", "concurrent handshakes", false, connectStorm},
	{"connections_per_user", "connections per user", false, "A client does not close its connections, or many people share one user ID."},
	{"send_rate", "sends per second", false, "A session or a room exceeds its rate, or an app its quota of sends or egress. Clients retry."},
	{"sends_in_progress", "sends in progress", false, "Clients send faster than their rooms commit. They retry. If it lasts, check the disks and links, or add a node."},
	{"user_limits", "one user's daily use", false, "A user has reached a daily limit, a user's share of storage, or the reserve of the app's quota."},
}

// reachedLimits makes one finding for each limit that has recently refused clients.
func reachedLimits(c *snapshot) (findings []admin.Finding) {
	reporting := c.reporting()
	for _, limit := range limits {
		var nodes, evidence []string
		for _, n := range reporting {
			for _, r := range n.report.Refusals {
				if r.Limit == limit.key {
					nodes = append(nodes, n.ID)
					evidence = append(evidence, fmt.Sprintf("%s: %s, the last about %s ago", n.ID, count(int(r.Count), "refusal"), span(max(r.Ago, time.Second))))
				}
			}
		}
		if len(nodes) > 0 {
			findings = append(findings, admin.Finding{
				Code: "limit_reached", Severity: choose(limit.problem, admin.SeverityWarning, admin.SeverityInfo), Subject: "limit " + limit.key,
				Summary:  fmt.Sprintf("The limit on %s is refusing clients on %s.", limit.name, list(nodes)),
				Evidence: evidence, Cause: limit.cause, Command: showNode(nodes[0]),
			})
		}
	}
	return findings
}

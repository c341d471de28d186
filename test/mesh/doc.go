// Package mesh holds the tests of whole clusters. They run real nodes in one process, on
// virtual time (testing/synctest), over a simulated network and on simulated disks.
//
// This folder has the randomized simulation, TestWorld. The other tests are in a package for each
// subject:
//
//	access      sign-in, SSO, tokens, permissions, revocation, the console, tenants, quotas
//	api         the HTTP API, MCP, webhooks, client transports, reconnects, load balancers
//	bots        bots, functions, knowledge, the store of app settings
//	faults      crashes, partitions, disks, clocks, replacement of nodes, recovery with loss
//	files       uploads, their copies, references and deletion
//	groupcalls  group calls, with WebRTC participants
//	locality    rooms that follow their users, clients that find their node, the geography benchmark
//	messaging   messages, history, conversation lists, threads, streams, search, profiles, moderation
//	operations  backup and restore, drain, growth, placement, room moves, metrics, doctor, latency
//	privacy     erasure, retention, legal holds, encryption, residency
//	push        push notifications, calls, the cost of actions on many nodes
//	sites       sites, uplinks, limited sites, homes, sends while offline
//
// To run the tests of one subject, with its slow ones:
//
//	go test -run . ./test/mesh/push
//
// Each package links the whole engine, so add a test to an existing one. Helpers that several
// packages need are in internal/testkit/simcluster. docs/testing.md describes the harnesses.
package mesh

import _ "embed" // for Scenarios

// Scenarios names the tests of all these packages that take more than about 1.5 s of CPU time, one
// per line. They run only if -run selects them, as `.ci/run scenarios` does.
//
//go:embed testdata/scenarios.txt
var Scenarios string

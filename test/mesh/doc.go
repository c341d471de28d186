// Package mesh holds the tests of whole clusters. They run real nodes in one process, on
// virtual time (testing/synctest), over a simulated network and on simulated disks.
// docs/testing.md describes the harnesses.
package mesh

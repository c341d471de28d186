// Package simcluster is the harness of the cluster tests in test/mesh. It runs real nodes in one
// testing/synctest bubble, over package simnet and on disks of package simdisk.
//
// [NewWorld] returns a cluster, whose nodes a test starts, stops, kills and dials. [Holds] runs a
// [Scenario], a chat with injected faults, and checks its history with package oracle.
//
// Only helpers that several test packages need belong here. Keep any other beside its tests.
package simcluster

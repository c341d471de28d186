// Package recovery gets data back after a disaster. It restarts a group that has lost its quorum,
// salvages events that only a lost replica had, exports snapshots of groups and apps for backups,
// and imports them again.
package recovery

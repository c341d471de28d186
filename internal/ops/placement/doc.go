// Package placement moves the replicas of Raft groups to where their policy wants them, and
// serves the operations that inspect and steer this: groups, placement rules and manual moves.
//
// There is no coordinator. Only a group's leader changes the group, one step at a time, and
// Raft refuses a step that was planned for an older configuration.
package placement

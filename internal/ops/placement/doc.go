// Package placement moves the replicas of Raft groups to where their policy wants them, and
// serves the operations that inspect and steer this: groups, placement rules and manual moves.
//
// There is no coordinator. Only a group's leader changes the group, one step at a time, and
// Raft refuses a step that was planned for an older configuration.
//
// Every second, Reconciler.reconcile checks each group that the node leads. geo.Place computes the
// target from policy, liveness, location and disk space, and geo.NextStep the next safe step:
// consensus.Host.AddLearner, Promote, Demote, Remove or Transfer. The result goes into the
// directory, but only Raft's configuration is authoritative.
//
// The Balancer, on the directory's leader, asks for one change at a time that evens out a region.
//
// A group's policy is its directory.Class (failures to survive, permitted regions) or the
// configured default. A rule may name a class, which restricts a room to that class's groups.
// Changing the rules is an ordinary placement change.
//
// Group 0 holds the directory and moves in the same way. It wants voters in three regions, if there
// are three, and a learner in each other region (geo.Copies).
//
// A site has all voters of its own groups, with a learner in an ordinary region, and no other replica.
package placement

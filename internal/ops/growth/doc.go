// Package growth adds Raft groups to regions that need them, if groups_per_region is 0.
//
// The leader of group 0 takes three steps for a region: it adds groups, has the leaders of the
// region's groups move the rooms that now belong in another one, and settles the placement. The
// directory shows which steps remain, so a new leader continues. Groups are never removed.
//
// It also gives a new region its first groups, and the cluster its first global group, if an app with
// locality allows any region (docs/adr/0066-no-central-region.md).
//
// Only groups with the default policy take part, and none of a site. See
// docs/adr/0049-few-groups-first.md.
package growth

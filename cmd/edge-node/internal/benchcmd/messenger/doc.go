// Package messenger loads a cluster like a chat app: many users in direct rooms and groups, some
// of whom are connected, watch their conversation list and read one room.
//
// Messages are sent on a fixed schedule, and latency counts from the scheduled time, so a slow
// cluster cannot hide a delay by slowing the sender. Every expected delivery, list update and
// sampled push is accounted for: one that never arrives fails the run.
//
// A coordinator decides on the steps, and merges their results. Hosts generate the load: one in the
// same process, or several on other machines.
//
// .ci/measure-messenger copies this package into the last release to compare the two. It may
// therefore use only the client API that both have.
package messenger

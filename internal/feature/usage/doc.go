// Package usage meters what each app uses and enforces its quotas.
//
// Each node counts per app and UTC day, stores the counters as node-local
// records and replicates them to two other nodes, so that a query can sum them
// while a node is offline.
//
// Quotas apply to the whole cluster. Once a second every node reports its demand
// to a coordinator, the live node whose name sorts first, and receives the total
// demand. From that it computes its own share of each quota.
//
// [Users] keeps one user from using up the daily quotas and storage, and shares does so for
// the rates. The subpackage guestid lets them count guests by address.
//
// The subpackage pricing reads price files and computes the cost of usage.
package usage

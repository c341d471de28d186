// Package consumers connects the durable consumers of package consumer to a node. A Set runs named
// consumers. Each has a cursor of its own in every room, so one that stalls delays no other.
package consumers

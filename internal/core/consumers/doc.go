// Package consumers connects the durable consumers of package consumer to a node. New adds a named
// consumer, which has a cursor of its own in every room, so that one that stalls delays no other.
package consumers

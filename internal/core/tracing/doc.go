// Package tracing records the steps that a node performs for traced messages.
//
// Traces are held in memory, within fixed limits. Operators read them with the
// trace operations, and Tracer.Export passes them to an external collector.
package tracing

// Package cli holds what all commands of edge-node share: the global flags and standard streams
// ([App]), connections to a cluster, argument checks, shell completion, output and usage errors.
package cli

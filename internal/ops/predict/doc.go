// Package predict keeps five weeks of each region's load, forecasts it, and
// computes how many nodes the region should have.
//
// Every five minutes each node asks the nodes of its region for their load. The
// first of them by name records the totals, but only if they are complete: a
// sample is either right or missing. It sends them to the region's other nodes and
// to two nodes elsewhere. Copies merge in any order and are repaired by comparing
// checksums, so there is no leader (docs/adr/0030-load-history.md).
//
// Models are not stored. Each node builds those of its region from the history.
//
// Below feature level 2 the package sends and stores nothing.
//
// Every node exports the number of nodes that its region should have. The subpackage forecast has
// the models, which also find anomalies and estimate the time until a disk is full.
package predict

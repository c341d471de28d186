package main

import (
	"cmp"
	"slices"
	"strings"
)

const (
	baselineSuffix = "-baseline"
	baselineHelp   = "also measure this build of edge-node, in turn with the other one"
)

// withBaselines adds a second system for each of Starling's, if there is a baseline.
func withBaselines(systems []string, baseline string) []string {
	all := slices.Clone(systems)
	for _, name := range systems {
		if baseline != "" && strings.HasPrefix(name, starlingName) {
			all = append(all, name+baselineSuffix)
		}
	}
	return all
}

// of returns the machine that runs a system, and the system's name without baselineSuffix.
func (m *machine) of(system string) (*machine, string) {
	name, isBaseline := strings.CutSuffix(system, baselineSuffix)
	if !isBaseline {
		return m, name
	}
	other := *m
	other.edgeNode, other.sdkClients = m.baseline, cmp.Or(m.baselineSDK, m.sdkClients)
	return &other, name
}

//go:build !race

package simcluster

const UnderRace = false

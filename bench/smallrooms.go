package main

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"
)

const (
	kindSmallRooms = "small-rooms"
	// smallRoomMembers is the size of each room. Every client is in exactly one.
	smallRoomMembers = 4
	// smallRoomClients is the default of --clients: 500 rooms.
	smallRoomClients = 2000
)

// smallRoomRates are the rates of the phases, in messages per second.
var smallRoomRates = []float64{500, 2000}

func smallRoomsCommand() *cobra.Command {
	return relayCommand(kindSmallRooms, "Measure latency in rooms of four at fixed rates",
		`Measure the time from send to delivery in rooms of four of the --clients, at 500
and then 2,000 messages/s. A system that falls --window messages behind shows a
lower rate.`)
}

func smallRooms(clients []int) [][]int {
	return slices.Collect(slices.Chunk(clients, smallRoomMembers))
}

func smallRoomSteps(only float64) (steps []step) {
	rates := smallRoomRates
	if only > 0 {
		rates = []float64{only}
	}
	for _, rate := range rates {
		steps = append(steps, step{fmt.Sprintf("%s-%.0f", kindSmallRooms, rate), func(float64) float64 { return rate }})
	}
	return steps
}

// Package router finds the group that holds a room and carries commands and
// reads to it. It preserves each sender's order across leader changes and room
// moves, and queues accepted sends that cannot be committed yet.
package router

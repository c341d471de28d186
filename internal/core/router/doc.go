// Package router finds the group that holds a room and carries commands and
// reads to it. It preserves each sender's order across leader changes and room
// moves, and queues accepted sends that cannot be committed yet.
//
// # Pre-send chain
//
// [Router.Publish] passes a client's command through a list of steps, which may change, delay or
// reject it. To add one, return a [Step] from your feature and list it in
// starling.assembly.preSendSteps. [Router.Send] bypasses the steps. One queue per sender and room
// keeps the order across all steps, whichever users the commands act as.
//
// # Pending sends
//
// [Router.Accept] gives a send that allows early acceptance to a pending.Queue, which stores it on
// this node if its room does not answer in time. [Router.Submit] refuses sends that would overtake
// the stored ones.
package router

// Package rooms serves what clients can ask about rooms besides their history:
// the list of an app's rooms, the settings and users of a room, the reactions to a
// message, and abuse reports.
package rooms

// Package grant says who may do what.
//
// Authorize decides which subject may take which action, on the rooms of which apps. The permission
// of a query is in its declaration in package admin; those of all other actions are in table.go.
// An action without a rule is refused.
// What a user may do within a room that is open to them is the room's affair: see package room.
//
// The package promises that a refusal tells nothing of what is there: a room that is not for the
// subject is refused in the words of one that does not exist.
package grant

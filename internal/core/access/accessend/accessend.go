// Package accessend has the table of what each way of ending access ends.
//
// Package access follows it, commands print their rows, docs/guide/revocation.md has [Markdown], and
// test/mesh/access checks every cell on a node. A new kind of credential needs a column.
package accessend

import (
	"fmt"
	"strings"
)

// A Way of ending access is a row of the table.
type Way string

// The ways.
const (
	SignOut    Way = "sign-out"
	Disconnect Way = "disconnect"
	Transfer   Way = "transfer"
	Suspension Way = "suspension"
	LeakedKey  Way = "leaked key"
	Erasure    Way = "erasure"
)

// A Kind of credential or right is a column of the table.
type Kind string

// The kinds.
const (
	Sessions          Kind = "sessions"
	PushDevices       Kind = "push devices"
	EncryptionDevices Kind = "encryption devices"
	Invitations       Kind = "invitations"
	Webhooks          Kind = "webhooks"
	Ownership         Kind = "ownership"
	AdminRole         Kind = "administrator role"
	RecoveryCodes     Kind = "recovery codes"
	EmailAddress      Kind = "email address"
)

// An Effect is a cell of the table.
type Effect string

// The effects. EndedForDevice and EndedForKey spare what came from other devices or keys.
const (
	Kept               Effect = "kept"
	Ended              Effect = "ended"
	EndedForDevice     Effect = "ended for the device"
	EndedForKey        Effect = "ended for the key"
	Paused             Effect = "paused"
	HandedOver         Effect = "handed over"
	HandedOverIfPublic Effect = "handed over in public rooms"
)

// Ways and Kinds have the order of the table's rows and columns.
var (
	Ways  = []Way{SignOut, Disconnect, Transfer, Suspension, LeakedKey, Erasure}
	Kinds = [...]Kind{
		Sessions, PushDevices, EncryptionDevices, Invitations, Webhooks, Ownership, AdminRole, RecoveryCodes,
		EmailAddress,
	}
)

var table = map[Way][len(Kinds)]Effect{
	SignOut:    {EndedForDevice, EndedForDevice, EndedForDevice, EndedForDevice, Kept, Kept, Kept, Kept, Kept},
	Disconnect: {Ended, Ended, Ended, Ended, Ended, Kept, Ended, Ended, Ended},
	Transfer:   {Ended, Ended, Ended, Ended, Ended, Kept, Ended, Ended, Ended},
	Suspension: {Ended, Paused, Ended, Ended, Ended, HandedOverIfPublic, Ended, Paused, Paused},
	LeakedKey:  {EndedForKey, EndedForKey, Kept, EndedForKey, EndedForKey, Kept, EndedForKey, EndedForKey, EndedForKey},
	Erasure:    {Ended, Ended, Ended, Ended, Ended, HandedOver, Ended, Ended, Ended},
}

// Effect returns a cell, or "" if the table lacks it.
func (w Way) Effect(kind Kind) Effect {
	for i, k := range Kinds {
		if k == kind {
			return table[w][i]
		}
	}
	return ""
}

// Summary describes a row in one line, such as "ended: sessions, webhooks; kept: ownership".
func (w Way) Summary() string {
	var parts []string
	for _, effect := range []Effect{Ended, EndedForDevice, EndedForKey, Paused, HandedOver, HandedOverIfPublic, Kept} {
		var kinds []string
		for _, kind := range Kinds {
			if w.Effect(kind) == effect {
				kinds = append(kinds, string(kind))
			}
		}
		if len(kinds) > 0 {
			parts = append(parts, fmt.Sprintf("%s: %s", effect, strings.Join(kinds, ", ")))
		}
	}
	return strings.Join(parts, "; ")
}

// Markdown returns the table for the manual.
func Markdown() string {
	text := "| |"
	for _, kind := range Kinds {
		text += fmt.Sprintf(" %s |", kind)
	}
	text += "\n|---|" + strings.Repeat("---|", len(Kinds)) + "\n"
	for _, way := range Ways {
		text += fmt.Sprintf("| **%s** |", way)
		for _, kind := range Kinds {
			text += fmt.Sprintf(" %s |", way.Effect(kind))
		}
		text += "\n"
	}
	return text
}

package cli

import (
	"errors"
	"fmt"
	"strings"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/wire"
)

// A UsageError says that the command was called wrongly.
type UsageError struct{ Problem string }

func (e *UsageError) Error() string { return e.Problem }

// Usagef formats a [UsageError].
func Usagef(format string, args ...any) error { return &UsageError{fmt.Sprintf(format, args...)} }

// ErrorLine is an error as it is shown, with what to do about it if that is known.
func ErrorLine(err error) string {
	text := joinLines(err.Error())
	switch {
	case errors.Is(err, client.ErrTokenExpired):
		var said *wire.Error
		if errors.As(err, &said) && said.Code == wire.CodeTokenExpired {
			text = said.Error() // every node says the same
		}
		text += ` (create a new token with "edge-node token")`
	case wire.Code(err) == wire.CodeRegion:
		var said *wire.Error
		if errors.As(err, &said) && len(said.Regions) > 0 {
			text += fmt.Sprintf(" (try --region %s)", said.Regions[0])
		}
	case errors.Is(err, client.ErrUnauthenticated), errors.Is(err, client.ErrForbidden) && strings.Contains(text, "token"): // another token does not lift a ban
		text += ` (create a valid token with "edge-node token", or omit --token to use the context's keys)`
	}
	return text
}

// joinLines makes one line of several.
func joinLines(text string) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		switch before := b.String(); {
		case line == "":
			continue
		case strings.HasSuffix(before, "?") || strings.HasSuffix(before, ":"):
			b.WriteString(" ")
		case before != "":
			b.WriteString("; ")
		}
		b.WriteString(line)
	}
	return b.String()
}

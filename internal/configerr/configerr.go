// Package configerr defines the error for an invalid configuration key, so
// that components can return it without importing the root package.
package configerr

import "fmt"

// Error names an invalid configuration field and the problem with it.
type Error struct{ Field, Problem string }

// Error returns "config: FIELD PROBLEM".
func (e *Error) Error() string { return fmt.Sprintf("config: %s %s", e.Field, e.Problem) }

package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// The checks of a plan repeat the cluster's rules for values that are easy to mistype. Each accepts null.

func oneOf(what string, value *string, allowed ...string) error {
	if value == nil || slices.Contains(allowed, *value) {
		return nil
	}
	return fmt.Errorf("invalid %s %q: must be one of %s", what, *value, strings.Join(allowed, ", "))
}

func eachOneOf(what string, values []string, allowed ...string) (err error) {
	for _, value := range values {
		err = errors.Join(err, oneOf(what, &value, allowed...))
	}
	return err
}

func inRange(what string, value *int64, least, most int64) error {
	if value == nil || least <= *value && *value <= most {
		return nil
	}
	return fmt.Errorf("invalid %s %d: must be between %d and %d", what, *value, least, most)
}

// valueOf returns the value of an attribute, or the zero value if it is null.
func valueOf[T any](p *T) (value T) {
	if p != nil {
		value = *p
	}
	return value
}

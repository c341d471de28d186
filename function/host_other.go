//go:build !wasip1

package function

import "errors"

// callHost is a variable so that this package's tests can be the host.
var callHost = func(op string, _ []byte) ([]byte, error) {
	return nil, errors.New(op + " works only in a deployed function")
}

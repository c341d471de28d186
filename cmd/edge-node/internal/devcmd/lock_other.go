//go:build !unix

package devcmd

// lockFile takes nothing here: each node locks its own data.
func lockFile(string) (unlock func(), err error) { return func() {}, nil }

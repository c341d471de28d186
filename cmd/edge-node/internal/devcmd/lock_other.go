//go:build !unix

package devcmd

// lockFile does nothing on this platform. Each node still locks its own data.
func lockFile(string) (unlock func(), err error) { return func() {}, nil }

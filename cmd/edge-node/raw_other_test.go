//go:build e2e && !unix

package main

// takeLittle cannot here: what the system takes in is as it comes.
func takeLittle(uintptr, int) error { return nil }

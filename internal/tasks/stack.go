package tasks

// GrowStack enlarges a new goroutine's stack for a read of the store. Growing it now copies a few
// frames once; growing it during the read copies many, several times.
//
//go:noinline
func GrowStack() {
	var frame [12 << 10]byte
	use(frame[:])
}

//go:noinline
func use([]byte) {}

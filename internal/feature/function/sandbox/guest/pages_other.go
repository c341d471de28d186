//go:build !unix

package guest

func growPages(data []byte, size int) ([]byte, error) {
	return append(data, make([]byte, size-len(data))...), nil
}

func freePages([]byte) {}

// Interpreted returns the reason why wazero will interpret guests, or "" if none is known.
func Interpreted() string { return "" }

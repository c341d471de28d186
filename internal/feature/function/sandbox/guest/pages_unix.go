//go:build unix

package guest

import (
	"runtime"
	"syscall"
)

// growPages maps the largest memory at once, outside Go's heap. Growing then copies nothing,
// untouched pages cost nothing, and the rest returns to the system without a garbage collection.
func growPages(data []byte, _ int) ([]byte, error) {
	if data != nil {
		return data, nil
	}
	data, err := syscall.Mmap(-1, 0, MaxMemoryBytes, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_ANON|syscall.MAP_PRIVATE)
	if err == nil {
		avoidHugePages(data)
	}
	return data, err
}

func freePages(data []byte) { _ = syscall.Munmap(data) }

// Interpreted returns the reason why wazero will interpret guests, or "" if it can compile them.
// wazero makes the same test, but does not tell the result.
func Interpreted() string {
	if runtime.GOARCH != "amd64" && runtime.GOARCH != "arm64" {
		return "there is no compiler for " + runtime.GOARCH
	}
	page, err := syscall.Mmap(-1, 0, 1, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_ANON|syscall.MAP_PRIVATE)
	if err == nil {
		defer freePages(page)
		err = makeExecutable(page)
	}
	if err != nil {
		return "the system refuses executable memory (" + err.Error() + ")"
	}
	return ""
}

package guest

import "syscall"

// avoidHugePages keeps a small memory from being rounded up to 2 MiB.
func avoidHugePages(data []byte) { _ = syscall.Madvise(data, syscall.MADV_NOHUGEPAGE) }

func makeExecutable(page []byte) error {
	return syscall.Mprotect(page, syscall.PROT_READ|syscall.PROT_EXEC)
}

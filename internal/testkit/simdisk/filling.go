package simdisk

import (
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Filling gives the disk a Size, of which Free bytes are left. Another program then takes
// PerSecond of them. Once none are left, writes fail.
type Filling struct{ Size, Free, PerSecond uint64 }

func (f Filling) inflict(d *Disk) (hook, error) {
	start := time.Now()
	free := func() uint64 { return f.Free - min(f.Free, uint64(time.Since(start).Seconds()*float64(f.PerSecond))) }
	d.mu.Lock()
	defer d.mu.Unlock()
	d.usage = func() vfs.DiskUsage {
		return vfs.DiskUsage{AvailBytes: free(), TotalBytes: f.Size, UsedBytes: f.Size - free()}
	}
	return func(o *op, _ <-chan struct{}) error {
		if o.kind == opWrite && free() == 0 {
			o.size = 0
			return syscall.ENOSPC
		}
		return nil
	}, nil
}

// GetDiskUsage implements vfs.FS.
func (d *Disk) GetDiskUsage(path string) (vfs.DiskUsage, error) {
	d.mu.Lock()
	usage := d.usage
	d.mu.Unlock()
	if usage != nil {
		return usage(), nil
	}
	return d.mem.GetDiskUsage(path)
}

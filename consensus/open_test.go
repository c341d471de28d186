package consensus

import (
	"errors"
	"log/slog"
	"syscall"
	"testing"
	"time"

	"github.com/starling-im/starling/internal/testkit/simdisk"
)

// Status returns nothing after Close, when reading the store would panic.
func TestStatusOfAClosedHost(t *testing.T) {
	c := newCluster(t, nil, "a")
	c.startAll(oneVoter)
	c.leader(1)
	h := c.host("a")
	if len(h.Status()) != 1 {
		t.Errorf("%v, want one group", h.Status())
	}
	c.stopAll()
	if all := h.Status(); len(all) > 0 {
		t.Errorf("%v, want nothing", all)
	}
}

// A disk failure during startup returns an error instead of hanging.
func TestDiskFailsWhileOpening(t *testing.T) {
	disk := simdisk.New(1)
	open := func() (*store, error) {
		return openStore(Config{FS: disk, Dir: "data", Now: time.Now, Log: slog.New(slog.DiscardHandler)}, func(error) {})
	}
	s, err := open()
	if err == nil {
		err = s.set([]byte{tableMeta, 1}, []byte("value"))
	}
	if err != nil {
		t.Fatal(err)
	}
	disk = disk.PowerLoss(0) // the next open must flush the WAL to a table
	if err := errors.Join(s.close(), disk.Inflict(simdisk.FailSync{Files: "MANIFEST-*"})); err != nil {
		t.Fatal(err)
	}
	opened := make(chan error, 1)
	go func() { _, err := open(); opened <- err }()
	select {
	case err := <-opened:
		if !errors.Is(err, syscall.EIO) {
			t.Errorf("%v, want %v", err, syscall.EIO)
		}
	case <-time.After(10 * time.Second):
		t.Error("openStore hangs")
	}
	disk.Heal()
}

// Damage in a WAL file other than the last cannot be a torn write. The store reports it instead of
// continuing with less data.
func TestDamagedLog(t *testing.T) {
	disk := simdisk.New(1)
	open := func() (*store, error) {
		return openStore(Config{FS: disk, Dir: "data", Now: time.Now, Log: slog.New(slog.DiscardHandler)}, func(error) {})
	}
	s, err := open()
	if err == nil {
		err = disk.Inflict(simdisk.Stall{Files: "*.sst", For: time.Hour}) // so that the first log is still needed
	}
	for i := 0; i < 50 && err == nil; i++ {
		err = s.set([]byte{tableMeta, byte(i)}, make([]byte, 100<<10))
	}
	if err != nil {
		t.Fatal(err)
	}
	before := disk
	disk = before.PowerLoss(0)
	before.Heal()
	if err := errors.Join(s.close(), disk.Inflict(simdisk.Flip{Files: "000002.log", At: 100_000, Bytes: 8})); err != nil {
		t.Fatal(err)
	}
	if s, err := open(); !errors.Is(err, ErrDamaged) {
		t.Errorf("%v, want %v", err, ErrDamaged)
		if err == nil {
			_ = s.close()
		}
	}
}

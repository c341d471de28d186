package edge

import (
	"context"
	"runtime"
	"testing"

	"github.com/gobwas/ws"
)

// An idle WebSocket session keeps 4 KiB of stack, however deep it once was, and little more heap
// than crypto/tls needs.
func TestIdleWebSocketsAreSmall(t *testing.T) {
	if underRace {
		t.Log("the race detector makes stacks deeper")
		return
	}
	const many, stackMost, heapMost = 200, 6 << 10, 24 << 10 // the heap includes the client's end
	h := openTCP(t, func(_ context.Context, c Client) error {
		growStack(0)
		return echoTo(c.Commands, c.Frames) // without another copy of c on the stack, as a session has none
	})
	h.connect() // exclude one-time allocations
	stackBefore, heapBefore := memoryAfterGC()
	guests := make([]*testClient, many)
	for i := range guests {
		guests[i] = h.connect(binary(publishFrame(2, "hi")), frame(ws.OpPing, true, nil))
		guests[i].recv()
		guests[i].recvRaw()
	}
	var stack, heap int
	for range 20 { // one collection halves a stack, if its goroutine waits already
		s, h := memoryAfterGC()
		stack, heap = (s-stackBefore)/many, (h-heapBefore)/many
		if stack <= stackMost && heap <= heapMost {
			break
		}
	}
	runtime.KeepAlive(guests)
	t.Logf("a quiet client has %d bytes of stack and, with its own end, %d of heap", stack, heap)
	if stack > stackMost || heap > heapMost {
		t.Errorf("at most %d and %d are expected", stackMost, heapMost)
	}
}

// growStack uses more stack than an idle session may keep.
//
//go:noinline
func growStack(i byte) byte {
	var all [4 << 10]byte
	all[i] = i
	return all[len(all)-1-int(i)]
}

// memoryAfterGC returns the stack and heap bytes in use after a collection.
func memoryAfterGC() (stack, heap int) {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int(m.StackInuse), int(m.HeapAlloc)
}

package edge

import (
	"context"
	"crypto/tls"
	"runtime"
	"strings"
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

// The buffers of TLS shrink again after the handshake, and after a large message.
func TestIdleTLSBuffersAreFreed(t *testing.T) {
	held := make(chan int, 1)
	h := openTCP(t, func(_ context.Context, c Client) error {
		for {
			arrived, err := c.Frames.Poll()
			if err != nil {
				return err
			}
			if !arrived {
				total := 0
				for _, field := range tlsBufferFields {
					total += tlsBuffer(c.Commands.(*webSocket).conn.(*tls.Conn), field).Cap()
				}
				held <- total
			}
			if _, err := c.Frames.Frame(); err != nil {
				return err
			}
		}
	})
	if len(tlsBufferFields) != 2 {
		t.Fatalf("only the fields %v of tls.Conn were found", tlsBufferFields)
	}
	g := h.connect()
	afterHandshake := <-held
	g.write(binary(publishFrame(2, strings.Repeat("x", 20_000))))
	if afterMessage := <-held; max(afterHandshake, afterMessage) > maxIdleTLSBuffer {
		t.Errorf("TLS holds %d bytes after the handshake, and %d after a message", afterHandshake, afterMessage)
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

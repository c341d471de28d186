// Command gofunction is a Starling function in Go. It corrects a typo before messages are stored,
// counts the messages of each room, and answers "/count".
//
//	GOOS=wasip1 GOARCH=wasm go build -buildmode=c-shared -o counter.wasm ./examples/gofunction
//	edge-node functions deploy APP counter counter.wasm
package main

import (
	"fmt"
	"strings"

	"github.com/starling-im/starling/function"
)

func init() {
	function.BeforeSend(func(_ *function.Context, m function.Message) (function.Verdict, error) {
		return function.Rewrite(strings.ReplaceAll(m.Content, "teh", "the")), nil
	})
	function.OnMessage(count)
}

func count(ctx *function.Context, m function.Message) error {
	var n int
	if _, err := ctx.Get("count", &n); err != nil {
		return err
	}
	n++
	if err := ctx.Set("count", n); err != nil {
		return err
	}
	if m.Content != "/count" {
		return nil
	}
	return ctx.Send(fmt.Sprint("count ", n), nil)
}

// main never runs in a reactor.
func main() {}

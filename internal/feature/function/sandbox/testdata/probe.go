// The tests add this file to examples/gofunction. It reports what Go's standard library can do in the sandbox.

package main

import (
	"crypto/rand"
	"fmt"
	"os"
	"time"

	"github.com/starling-im/starling/function"
)

var kept [][]byte

func depth(n int) int {
	if n == 0 {
		return 0
	}
	return depth(n-1) + 1
}

func init() {
	function.OnCall(func(_ *function.Context, what string) (any, error) {
		switch what {
		case "file":
			return os.ReadFile("/etc/hostname")
		case "environment":
			return len(os.Environ()) + len(os.Args), nil
		case "library":
			fmt.Println("hello")
			<-time.After(time.Millisecond)
			return time.Now().Year() > 2025 && rand.Text() != rand.Text(), nil
		case "garbage":
			for range 1000 {
				kept = [][]byte{make([]byte, 64<<10)}
			}
			return depth(5000), nil
		case "sleep":
			<-time.After(time.Hour)
		case "recurse":
			return depth(-1), nil
		case "allocate":
			for {
				kept = append(kept, make([]byte, 1<<20))
			}
		}
		panic("unknown probe")
	})
}

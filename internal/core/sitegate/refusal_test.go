package sitegate

import (
	"testing"

	"github.com/starling-im/starling/wire"
)

func TestIsRefusal(t *testing.T) {
	for err, want := range map[error]bool{errRefused: true, errOtherApp: true, nil: false, wire.Errorf(wire.CodeForbidden, "bob is banned"): false} {
		if IsRefusal(err) != want {
			t.Errorf("IsRefusal(%v) is not %t", err, want)
		}
	}
}

package cli

import (
	"testing"

	"github.com/starling-im/starling/client"
)

func TestInBytes(t *testing.T) {
	for n, want := range map[int64]string{0: "0 B", 1023: "1023 B", 1024: "1.0 KiB", 3 << 19: "1.5 MiB", 5 << 40: "5.0 TiB", 5 << 50: "5120.0 TiB"} {
		if got := FormatBytes(n); got != want {
			t.Errorf("%d is %s, not %s", n, got, want)
		}
	}
}

func TestPrintable(t *testing.T) {
	e := client.Event{User: "mal\x1b[2Jlory", Kind: client.KindMessage, Content: "a\tb\u202ec 日本 🎉"}
	if got, want := EventLine(e), "mal�[2Jlory: a b�c 日本 🎉"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

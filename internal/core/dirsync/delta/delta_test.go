package delta

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"testing"
)

func TestSmallChangeMakesSmallDelta(t *testing.T) {
	var base []byte
	for i := range 5000 {
		base = fmt.Appendf(base, `{"id":"shop%d-1","region":"shop%[1]d","signer":true},`, i)
	}
	half, signature := len(base)/2, Sign(base)
	for name, next := range map[string][]byte{
		"equal": base, "empty": nil, "prefix": append([]byte("\xff"), base...),
		"insert": slices.Concat(base[:half], []byte("new"), base[half:]),
		"delete": slices.Concat(base[:half], base[half+9999:]),
		"swap":   slices.Concat(base[half:], base[:half]),
	} {
		steps := signature.Diff(next)
		encoded, _ := json.Marshal(steps)
		if got, err := Apply(base, steps, len(next)); err != nil || !bytes.Equal(got, next) || len(encoded) > len(base)/25 {
			t.Errorf("%s: a delta of %d bytes gives %d of %d bytes, %v", name, len(encoded), len(got), len(next), err)
		}
	}
	if got, err := Apply(nil, Sign(nil).Diff(base), len(base)); err != nil || !bytes.Equal(got, base) {
		t.Errorf("from an empty base: %d bytes, %v", len(got), err)
	}
}

func TestInvalidSteps(t *testing.T) {
	for _, s := range []Step{{Offset: -1}, {Length: -1}, {Offset: 5}, {Offset: 2, Length: 3}, {Length: 4, Insert: []byte("x")}} {
		if got, err := Apply([]byte("base"), []Step{s}, 4); err == nil {
			t.Errorf("%+v gives %q", s, got)
		}
	}
}

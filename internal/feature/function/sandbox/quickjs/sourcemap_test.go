package quickjs

import (
	"encoding/base64"
	"encoding/json"
	"slices"
	"testing"
)

func TestEachMapping(t *testing.T) {
	var got []mapping
	eachMapping("AAAA,C,gBCEGA;;EDDF!AAAA", func(m mapping) { got = append(got, m) })
	if want := []mapping{{0, 0, 0, 0, 0}, {0, 17, 1, 2, 3}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	eachMapping("AAAA,C,gBCEGA;;EDDF", func(m mapping) { got = []mapping{m} })
	if want := (mapping{2, 2, 0, 1, 1}); got[0] != want {
		t.Errorf("the last mapping is %v, want %v", got[0], want)
	}
}

// An app controls both the source map and the stack trace.
func FuzzException(f *testing.F) {
	f.Add("AAAA,IAAI;AACA", "one\ntwo", "    at f (function.js:1:6)\n    at function.js:2:1\n")
	f.Add("ADDD;g///////D", "", "    at function.js:1:0\n")
	f.Fuzz(func(t *testing.T, mappings, source, stack string) {
		encoded, _ := json.Marshal(map[string]any{"sources": []string{source}, "sourcesContent": []string{source}, "mappings": mappings})
		var v VM
		_, v.sourceMap = splitSourceMap(base64.StdEncoding.AppendEncode([]byte("code"+sourceMapPrefix), encoded))
		explanation, _ := json.Marshal(map[string]string{"text": source, "stack": stack})
		if message := v.exception(explanation, "").Error(); len(message) > 4<<10 {
			t.Errorf("the message has %d bytes", len(message))
		}
	})
}

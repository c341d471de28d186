package roomcmd

import (
	"encoding/json"
	"testing"

	"github.com/starling-im/starling/client"
)

func TestHighlightsAsJSON(t *testing.T) {
	got, err := json.Marshal(exportHighlights([]client.Highlight{{Field: "content", End: 2}, {Field: "attachment", End: 3}}))
	if want := `[{"field":"text","start":0,"end":2},{"field":"attachment","index":0,"start":0,"end":3}]`; err != nil || string(got) != want {
		t.Errorf("got %s, want %s; %v", got, want, err)
	}
}

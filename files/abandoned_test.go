package files

import (
	"context"
	"testing"
)

// The upload completes after the pass has listed the records, and before it lists the parts.
func TestTidyKeepsNewUploadIfStoreClockIsBehind(t *testing.T) {
	h, content := newFixture(t), []byte("new")
	h.now = h.now.Add(2 * abandonedAge)
	h.put("lobby", []byte("earlier"))
	var id string
	h.nodes[0].cfg.CheckApps = func(context.Context) error {
		if id == "" {
			id = h.put("lobby", content)
		}
		return nil
	}
	h.ok(h.nodes[0].Tidy(t.Context(), []string{"demo"}))
	h.wantFile("lobby", id, content)
}

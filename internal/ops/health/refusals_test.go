package health

import (
	"fmt"
	"testing"
	"time"
)

func TestRefusalsAreReportedWhileTheyLast(t *testing.T) {
	var r refusals
	for _, step := range []struct {
		minute int64
		total  uint64
		want   string
	}{
		{0, 0, "[]"},
		{1, 3, "[{open_files 3 0s}]"},
		{4, 5, "[{open_files 5 0s}]"},
		{8, 5, "[{open_files 5 4m0s}]"},
		{9, 5, "[]"},
		{10, 6, "[{open_files 1 0s}]"},
	} {
		if got := fmt.Sprint(r.observe(map[string]uint64{"open_files": step.total}, time.Unix(60*step.minute, 0))); got != step.want {
			t.Errorf("minute %d: %s, want %s", step.minute, got, step.want)
		}
	}
}

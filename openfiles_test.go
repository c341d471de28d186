package starling

import "testing"

func TestSessionsGetTheRemainingFiles(t *testing.T) {
	for files, want := range map[int]int{0: 0, 1024: 512, 20_000: 11_500, 524_288: 424_984} {
		if got := (Env{Files: files}).sessionFiles(); got != want {
			t.Errorf("sessions get %d of %d files, want %d", got, files, want)
		}
	}
}

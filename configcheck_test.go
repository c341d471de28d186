package starling

import (
	"testing"

	"github.com/starling-im/starling/directory"
)

func TestConfiguredGuestsSearchOnlyNamedRooms(t *testing.T) {
	app := App{Name: "shop", Guests: true}
	if got := (Config{}).initialSettings(app).GuestSearch; got != directory.GuestSearchNamed {
		t.Errorf("a new cluster's app has guest_search %q", got)
	}
	if got := (Config{MaxFeatureLevel: 6}).initialSettings(app).GuestSearch; got != "" {
		t.Errorf("a cluster at level 6 stores guest_search %q, which release 0.6.0 cannot read", got)
	}
}

func TestSessionsGetTheRemainingFiles(t *testing.T) {
	for files, want := range map[int]int{0: 0, 1024: 512, 20_000: 11_500, 524_288: 424_984} {
		if got := (Env{Files: files}).sessionFiles(); got != want {
			t.Errorf("sessions get %d of %d files, want %d", got, files, want)
		}
	}
}

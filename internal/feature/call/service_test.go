package call

import (
	"errors"
	"testing"

	"github.com/starling-im/starling/room"
)

func TestNodeAndAppLimits(t *testing.T) {
	s := &Service{exchanges: map[callID]*exchange{}}
	for _, app := range []string{"first", "second"} {
		for seq := range uint64(maxAppCalls) {
			if isFull(s.exchanges, app) {
				t.Fatalf("app %s is refused after %d calls", app, seq)
			}
			s.exchanges[callID{room.ID{App: app}, seq}] = new(exchange)
		}
		if !isFull(s.exchanges, app) {
			t.Errorf("app %s can exceed its share", app)
		}
	}
	if _, err := s.exchangeOf(message{id: room.ID{App: "third"}}); !errors.Is(err, errFull) {
		t.Errorf("a new call on a full node: %v", err)
	}
	if _, err := s.exchangeOf(message{id: room.ID{App: "first"}}); err != nil {
		t.Errorf("an open call on a full node: %v", err)
	}
}

package webhook

import (
	"testing"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

func TestVerdictOfRejectedCommand(t *testing.T) {
	c, rejected := room.Command{Kind: room.Message, Content: "darn"}, wire.Errorf(wire.CodeRejected, "no")
	if _, err := new(verdict).apply(c, c, rejected); wire.Code(err) != wire.CodeRejected {
		t.Errorf("below the feature level: %v, want the rejection at once", err)
	}

	v := &verdict{enabled: true}
	lookup, err := v.apply(c, c, rejected)
	if err != nil || lookup.Options != room.RetryOnly || lookup.Content != "" {
		t.Fatalf("got %+v, %v; want a lookup without the text", lookup, err)
	}
	for _, outcome := range []error{wire.Errorf(wire.CodeNotFound, "no earlier command"), wire.Errorf(wire.CodeUnavailable, "no leader").After(1)} {
		if err := v.mapError(outcome); wire.Code(err) != wire.CodeRejected {
			t.Errorf("%v is reported as %v, want the rejection", outcome, err)
		}
		if err := new(verdict).mapError(outcome); err != outcome {
			t.Errorf("without a rejection, %v is reported as %v", outcome, err)
		}
	}
}

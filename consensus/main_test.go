package consensus

import (
	"bytes"
	"testing"

	"go.uber.org/goleak"

	"github.com/starling-im/starling/wire"
)

func TestMain(m *testing.M) {
	// All synctest bubbles share the codecs of wire, so create them outside any bubble.
	big := responseMessage(1, 1, nil, nil)
	big.Error = string(make([]byte, 10_000))
	if _, err := wire.NewReader(bytes.NewReader(new(wire.Packer).Append(nil, big)), wire.NodeFrame).Raft(); err != nil {
		panic(err)
	}
	goleak.VerifyTestMain(m)
}

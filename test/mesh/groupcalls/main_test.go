package groupcalls_test

import (
	"testing"

	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/test/mesh"
)

func TestMain(m *testing.M) { simcluster.Main(m, mesh.Scenarios) }

var ok = simcluster.OK

package privacy_test

import (
	"testing"

	"github.com/starling-im/starling/internal/testkit/simcluster"
)

func TestEveryCallIsClassified(t *testing.T) { simcluster.CheckClassified(t) }

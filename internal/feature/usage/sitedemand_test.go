package usage

import (
	"testing"

	"github.com/starling-im/starling/internal/peerop"
)

func TestSiteDoesNotMultiplyAnEgressBurst(t *testing.T) {
	egress := func(bytes float64) map[string]peerop.Demand { return map[string]peerop.Demand{"app": {Egress: bytes}} }
	r := siteReport{local: egress(0), total: egress(5000)}
	if got := r.estimate(egress(7))["app"].Egress; got != 7 {
		t.Errorf("the estimate after a burst elsewhere is %v, want 7", got)
	}
	for range 9 {
		r.average(egress(0))
	}
	if got := r.average(egress(1000))["app"].Egress; got != 100 {
		t.Errorf("a burst of 1,000 bytes in 10 seconds is reported as %v per second", got)
	}
}

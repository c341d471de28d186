package push

import (
	"fmt"
	"testing"
	"time"
)

var testOrigin = originKey{"demo", "https://push.test"}

// request admits and finishes one request, and reports whether it was admitted.
func (o *origins) request(failing, fails bool, now time.Time) bool {
	t, _ := o.admit(testOrigin, failing, now)
	if t != nil {
		o.record(t, fails, now)
		o.release(t)
	}
	return t != nil
}

func TestRetriesOfBrokenDevicesDoNotPauseAnOrigin(t *testing.T) {
	var o origins
	now := time.Now()
	for i := range 100 {
		if !o.request(i > 0, true, now) {
			t.Fatalf("the origin is paused after %d failures of one device", i)
		}
	}
}

func TestAWorkingDeviceProbesFirst(t *testing.T) {
	var o origins
	now := time.Now()
	for range originFailures {
		o.request(false, true, now)
	}
	refused, resumeAt := o.admit(testOrigin, false, now)
	if refused != nil || resumeAt.After(now.Add(minOriginPause)) {
		t.Fatalf("got ticket %v, and a pause of %v", refused, resumeAt.Sub(now))
	}
	if o.request(true, true, resumeAt) || !o.request(false, false, resumeAt) || !o.request(true, false, resumeAt) {
		t.Error("a failing device took the probe, or its success did not end the pause")
	}
	if len(o.all)+len(o.deliveries) > 0 {
		t.Errorf("%d origins and %d apps are left in memory", len(o.all), len(o.deliveries))
	}
}

func TestDeliveriesAreLimitedPerOriginAndApp(t *testing.T) {
	var o origins
	now := time.Now()
	fill := func(key originKey) (admitted int) {
		for ; admitted <= maxAppDeliveries; admitted++ {
			if t, _ := o.admit(key, false, now); t == nil {
				break
			}
		}
		return admitted
	}
	for i := range maxAppDeliveries / maxOriginDeliveries {
		if n := fill(originKey{"demo", fmt.Sprint(i)}); n != maxOriginDeliveries {
			t.Errorf("origin %d admits %d deliveries", i, n)
		}
	}
	if own, other := fill(testOrigin), fill(originKey{"other", "0"}); own != 0 || other != maxOriginDeliveries {
		t.Errorf("the full app gets %d more deliveries, and another app %d", own, other)
	}
}

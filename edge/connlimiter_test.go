package edge

import (
	"errors"
	"net/netip"
	"testing"
	"time"

	"github.com/starling-im/starling/wire"
)

func prefix(n int) netip.Prefix {
	return netip.PrefixFrom(netip.AddrFrom4([4]byte{10, byte(n >> 16), byte(n >> 8), byte(n)}), 32)
}

// A storm is admitted at the configured rate, and each rejected client succeeds after its retry
// delay. Clients of a quiet address do not wait.
func TestConnLimiter(t *testing.T) {
	e := &connLimiter{perSecond: 100, perSecondFrom: 50, from: map[netip.Prefix]*pacer{}}
	now := time.Now()
	came := func(at time.Time, from, n int) (in int, waits []time.Duration) {
		for range n {
			var wireErr *wire.Error
			switch err := e.allow(prefix(from), at); {
			case err == nil:
				in++
			case errors.As(err, &wireErr) && wireErr.Code == wire.CodeOverloaded && wireErr.Retryable:
				waits = append(waits, time.Duration(wireErr.RetryAfterMs)*time.Millisecond)
			default:
				t.Fatal(err)
			}
		}
		return in, waits
	}
	in, waits := came(now, 1, 120)
	if in != 50 || waits[0] != 20*time.Millisecond || waits[69] != 70*20*time.Millisecond {
		t.Errorf("%d of one address were admitted, the others wait %v", in, waits)
	}
	for i, d := range waits {
		if in, _ := came(now.Add(d), 1, 1); in != 1 {
			t.Errorf("client %d was rejected after its retry delay", i)
		}
	}
	now = now.Add(time.Minute)
	for from := range 2 {
		came(now, from, 50)
	}
	if in, _ := came(now, 3, 50); in != quietAddressBurst {
		t.Errorf("%d were admitted from a quiet address at the node's limit, want %d", in, quietAddressBurst)
	}
	total := 0
	for from := range 10 * maxTrackedAddresses {
		in, _ := came(now, 100+from, 1)
		total += in
	}
	if total > 100 || len(e.from) > maxTrackedAddresses+1 {
		t.Errorf("%d were admitted from everywhere, %d addresses are remembered", total, len(e.from))
	}
	if _, waits := came(now, 1, 10_000); waits[len(waits)-1] > maxRetryDelay+time.Second {
		t.Errorf("the longest retry delay is %v", waits[len(waits)-1])
	}
	now = now.Add(time.Minute)
	if in, _ := came(now, 7, 1); in != 1 || len(e.from) > 2 {
		t.Errorf("a minute later %d were admitted, %d addresses are remembered", in, len(e.from))
	}
}

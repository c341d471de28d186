package usage

import (
	"sync/atomic"

	"github.com/starling-im/starling/internal/peerop"
)

const mebibyte = 1 << 20

// functionTotals is the use of functions by all apps since the node started.
type functionTotals struct{ calls, steps, mibMs atomic.Uint64 }

// AdmitFunction returns an error if an app has used up a daily quota of functions. Calls
// in progress, and those of other nodes in the last two seconds, are not yet counted.
func (m *Meter) AdmitFunction(app string) error { return m.admitDaily(app, functionQuotas...) }

// CountFunction counts one run of a function, whether or not it succeeded.
func (m *Meter) CountFunction(app string, steps, memoryByteMillis uint64) {
	a, today := m.account(app), m.today(app)
	m.mu.Lock()
	defer m.mu.Unlock()
	a.byteMillis += memoryByteMillis // most calls use less than one unit, so the remainder carries over
	mibMs := a.byteMillis / mebibyte
	a.byteMillis %= mebibyte
	m.days.add(today, peerop.UsageCounters{peerop.UsageFunctionCalls: 1, peerop.UsageFunctionSteps: steps, peerop.UsageFunctionMiBMs: mibMs})
	m.functions.calls.Add(1)
	m.functions.steps.Add(steps)
	m.functions.mibMs.Add(mibMs)
}

package usage

import "github.com/starling-im/starling/internal/peerop"

// CountTokens counts the tokens of one call to a model.
func (m *Meter) CountTokens(app string, input, output int) {
	in, out := uint64(min(max(0, input), maxCallTokens)), uint64(min(max(0, output), maxCallTokens))
	if in+out == 0 {
		return
	}
	m.inputTokens.Add(in)
	m.outputTokens.Add(out)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.days.add(m.today(app), peerop.UsageCounters{peerop.UsageInputTokens: in, peerop.UsageOutputTokens: out})
}

// maxCallTokens caps the counts that a provider reports for one call, so that sums cannot overflow.
const maxCallTokens = 100_000_000

// AdmitTokens returns an error if an app has used its tokens for this UTC day. Calls in
// progress, and those of other nodes in the last two seconds, are not yet counted.
func (m *Meter) AdmitTokens(app string) error { return m.admitDaily(app, tokenQuota) }

package pricing

import (
	"math"
	"math/big"
	"time"

	"github.com/starling-im/starling/api/admin"
)

// dimension is a kind of quantity.
type dimension struct {
	// units holds the size of each unit, by its name in lower case. Counts have none.
	units   map[string]*big.Rat
	example string
}

var (
	byteUnits = map[string]int64{
		"byte": 1, "kb": 1e3, "mb": 1e6, "gb": 1e9, "tb": 1e12, "kib": 1 << 10, "mib": 1 << 20, "gib": 1 << 30, "tib": 1 << 40,
	}
	msUnits = map[string]int64{"second": 1e3, "minute": 60e3, "hour": 3600e3}

	count        = dimension{example: "per million"}
	volume       = dimension{product(byteUnits, map[string]int64{"": 1}), "per GB"}
	duration     = dimension{product(msUnits, map[string]int64{"": 1}), "per hour"}
	volumeMonths = dimension{product(byteUnits, map[string]int64{"month": 1}), "per GB-month"}
	eventMonths  = dimension{map[string]*big.Rat{"event-month": big.NewRat(1, 1)}, "per million event-months"}
	memoryTime   = dimension{product(byteUnits, msUnits), "per GB-second"}
)

// product returns the units A-B for all pairs.
func product(a, b map[string]int64) map[string]*big.Rat {
	units := map[string]*big.Rat{}
	for first, x := range a {
		for second, y := range b {
			if second != "" {
				second = "-" + second
			}
			units[first+second] = times(big.NewRat(x, 1), big.NewRat(y, 1))
		}
	}
	return units
}

type usage = admin.UsageInfo

// item is something that can have a price.
type item struct {
	name string
	dimension
	// used returns the quantity in bytes, milliseconds, months, or their products; nil = unknown.
	used func(usage) *big.Rat
}

// items lists everything that is metered, in the order of a bill.
var items = []item{
	{"messages", count, func(u usage) *big.Rat { return whole(u.Messages) }},
	{"other_events", count, func(u usage) *big.Rat { return whole(u.OtherEvents) }},
	{"deliveries", count, func(u usage) *big.Rat { return whole(u.Deliveries) }},
	{"egress", volume, func(u usage) *big.Rat { return whole(u.BytesOut) }},
	{"peak_connections", count, func(u usage) *big.Rat { return whole(u.PeakConnections) }},
	{"connection_time", duration, func(u usage) *big.Rat { return whole(uint64(math.Round(u.ConnectionHours * 3600e3))) }},
	{"api_calls", count, func(u usage) *big.Rat { return whole(u.APICalls) }},
	{"hook_calls", count, func(u usage) *big.Rat { return whole(u.HookCalls) }},
	{"stored_events", eventMonths, func(u usage) *big.Rat { return kept(u, u.StoredEvents, u.StoredUnknown) }},
	{"storage", volumeMonths, func(u usage) *big.Rat { return kept(u, u.StoredBytes, u.StoredUnknown) }},
	{"file_storage", volumeMonths, func(u usage) *big.Rat { return kept(u, u.FileBytes, u.FilesUnknown) }},
	{"input_tokens", count, func(u usage) *big.Rat { return whole(u.InputTokens) }},
	{"output_tokens", count, func(u usage) *big.Rat { return whole(u.OutputTokens) }},
	{"function_calls", count, func(u usage) *big.Rat { return whole(u.FunctionCalls) }},
	{"function_steps", count, func(u usage) *big.Rat { return whole(u.FunctionSteps) }},
	{"function_memory", memoryTime, func(u usage) *big.Rat { return times(whole(u.FunctionMiBMs), whole(1<<20)) }},
	{"call_media", volume, func(u usage) *big.Rat { return whole(u.CallBytes) }},
}

func whole(n uint64) *big.Rat { return new(big.Rat).SetUint64(n) }

func times(a, b *big.Rat) *big.Rat { return new(big.Rat).Mul(a, b) }

// kept multiplies a stored size by the time for which it is billed.
func kept(u usage, size uint64, isUnknown bool) *big.Rat {
	period := months(u)
	if isUnknown && period.Sign() > 0 {
		return nil
	}
	return times(whole(size), period)
}

// months returns the length of the period, from the app's first day on. Each day counts as a
// fraction of its own month, so every calendar month is exactly 1.
func months(u usage) *big.Rat {
	since, err := time.Parse(time.DateOnly, max(u.Since, u.FirstDay))
	until, untilErr := time.Parse(time.DateOnly, u.Until)
	if err != nil || untilErr != nil || until.Before(since) {
		return new(big.Rat)
	}
	position := func(t time.Time) *big.Rat {
		days := int64(time.Date(t.Year(), t.Month()+1, 0, 0, 0, 0, 0, time.UTC).Day())
		return big.NewRat((int64(t.Year())*12+int64(t.Month()))*days+int64(t.Day()-1), days)
	}
	return new(big.Rat).Sub(position(until.AddDate(0, 0, 1)), position(since))
}

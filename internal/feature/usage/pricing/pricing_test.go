package pricing

import (
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/starling-im/starling/api/admin"
)

func parse(t *testing.T, text string) *Prices {
	t.Helper()
	p, err := Parse("prices", text)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestAmounts(t *testing.T) {
	for _, c := range []struct {
		file     string
		usage    usage
		quantity string
		total    string
	}{
		{"messages: 0.1 per 1", usage{Messages: 3}, "3", "0.300000"},
		{"messages: 1.005 per 1\ndecimals: 2", usage{Messages: 1}, "1", "1.01"}, // 1.00 in floating point
		{"messages: 2 per 10 thousand\ndecimals: 0", usage{Messages: 1_000_000}, "100", "200"},
		{"function_steps: 0.01 per 1", usage{FunctionSteps: 1<<64 - 1}, "18446744073709551615", "184467440737095516.150000"},
		{"egress: 0.09 per GB", usage{BytesOut: 1_500_000_000}, "1.5", "0.135000"},
		{"egress: .09/GiB", usage{BytesOut: 1 << 31}, "2", "0.180000"},
		{"connection_time: 3 per 1000 minutes", usage{ConnectionHours: 0.1}, "0.006", "0.018000"},
		{"function_memory: 1 per GiB-second", usage{FunctionMiBMs: 1024 * 500}, "0.5", "0.500000"},
		{"function_memory: 1 per MB hours", usage{FunctionMiBMs: 3600_000}, "1.048576", "1.048576"},
		{"storage: 3 per GB-month", usage{StoredBytes: 2e9, Since: "2028-02-01", Until: "2028-02-29"}, "2", "6.000000"},
		{"storage: 3 per GB-month", usage{StoredBytes: 1e9, Since: "2026-11-21", Until: "2027-01-31"}, "2.333333333333", "7.000000"},
		{"file_storage: 31 per GB-month", usage{FileBytes: 1e9, Since: "2026-12-31", Until: "2026-12-31"}, "0.032258064516", "1.000000"},
		{"file_storage: 1 per GB-month", usage{FileBytes: 1e9, Since: "2027-03-01", Until: "2026-12-31"}, "0", "0.000000"},
		{"stored_events: 0", usage{StoredEvents: 1e6, Since: "2026-11-01", Until: "2026-11-30"}, "1", "0.000000"},
	} {
		if got := parse(t, c.file).Cost(c.usage); got.Total != c.total || got.Lines[0].Quantity != c.quantity || len(got.Unpriced) > 0 {
			t.Errorf("%q: got %+v, want %s for %s units", c.file, got, c.total, c.quantity)
		}
	}
}

func TestTotalIsTheSumOfRoundedLines(t *testing.T) {
	p := parse(t, "\ufeff---\r\n# prices\r\n  API_CALLS : '0.005 per 1' # each\rmessages:\t0.005\u00a0Per 1\ndecimals: 2\ncurrency: \"EUR\"")
	got := p.Cost(usage{App: "shop", Messages: 1, APICalls: 1, HookCalls: 1})
	want := Cost{App: "shop", Currency: "EUR", Total: "0.02", Unpriced: []string{"hook_calls"}, Lines: []Line{
		{"messages", "1", "1", "0.005", "0.01"}, {"api_calls", "1", "1", "0.005", "0.01"},
	}}
	if !reflect.DeepEqual(got, want) || !slices.Equal(p.Items(), []string{"messages", "api_calls"}) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestStorageIsBilledOnlyAsFarAsItIsKnown(t *testing.T) {
	p := parse(t, "decimals: 2\nmessages: 1 per 1\nstorage: 3 per GB-month\nfile_storage: 0")
	for _, c := range []struct {
		firstDay                    string
		storedUnknown, filesUnknown bool
		total                       string
	}{
		{total: "4.00"},
		{firstDay: "2026-11-21", total: "2.00"},
		{firstDay: "2026-12-01", total: "1.00"},
		{firstDay: "2026-12-01", storedUnknown: true, total: "1.00"},
		{storedUnknown: true, total: ""},
		{filesUnknown: true, total: "4.00"},
	} {
		got := p.Cost(usage{
			Since: "2026-11-01", Until: "2026-11-30", Messages: 1, StoredBytes: 1e9,
			FirstDay: c.firstDay, StoredUnknown: c.storedUnknown, FilesUnknown: c.filesUnknown,
		})
		if got.Total != c.total {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}

// A new counter needs an item, and a line in the example.
func TestExamplePricesEveryCounter(t *testing.T) {
	text, err := os.ReadFile("../../../../examples/prices.yaml")
	if err != nil {
		t.Fatal(err)
	}
	p := parse(t, string(text))
	for field := range reflect.TypeFor[admin.UsageInfo]().Fields() {
		u := usage{Since: "2026-11-01", Until: "2026-11-30"}
		switch v := reflect.ValueOf(&u).Elem().FieldByIndex(field.Index); {
		case v.CanUint():
			v.SetUint(1e9)
		case v.CanFloat():
			v.SetFloat(1)
		default:
			continue
		}
		if used := slices.DeleteFunc(p.Cost(u).Lines, func(l Line) bool { return l.Quantity == "0" }); len(used) != 1 {
			t.Errorf("%s is priced by %+v", field.Name, used)
		}
	}
}

func TestErrorsNameTheLine(t *testing.T) {
	for line, want := range map[string]string{
		"mesages: 1 per million":   `unknown key "mesages": must be one of currency, decimals, messages`,
		"egress: 0,09 per GB":      `invalid price "0,09"`,
		"egress: $0.09 per GB":     `invalid price "$0.09"`,
		"egress: -1 per GB":        `invalid price "-1"`,
		"egress: 1e999999 per GB":  `invalid price "1e999999"`,
		"egress: 0.09":             `must be followed by "per" and a unit, as in "egress: 0.25 per GB"`,
		"egress: 1/":               `must be followed by "per"`,
		"egress:":                  "missing price",
		"egress: 1 per million":    `invalid unit "million"`,
		"egress: 1 per Gb":         `invalid unit "Gb"`,
		"egress: 1 per 0 GB":       `invalid unit "0 GB"`,
		"storage: 1 per GB":        `invalid unit "GB"`,
		"messages: 1 per 1,000":    `invalid unit "1,000"`,
		"messages: 1 per hour":     `invalid unit "hour"`,
		"api_calls: 2 per million": "already set on line 1",
		"decimals: 13":             `invalid decimals "13"`,
		"currency: =1+1":           `invalid currency "=1+1"`,
		"egress;0.09":              `invalid line "egress;0.09"`,
		`{"egress": 0.09}`:         "invalid line",
	} {
		_, err := Parse("prices", "api_calls: 0\n\n"+line)
		if err == nil || !strings.HasPrefix(err.Error(), "prices:3: ") || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", line, err, want)
		}
	}
	for text, want := range map[string]string{"# nothing": "has no prices", strings.Repeat("\n", MaxFileBytes+1): "the limit"} {
		if _, err := Parse("prices", text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

package appcmd

import (
	"encoding/csv"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/internal/feature/usage/pricing"
)

func TestCostFormats(t *testing.T) {
	path := filepath.Join(t.TempDir(), "prices.txt")
	utf16 := []byte{0xff, 0xfe}
	for _, c := range []byte("currency: USD\r\ndecimals: 2\r\nmessages: 2 per 1000\r\negress: 1 per GB\r\n") {
		utf16 = append(utf16, c, 0)
	}
	if err := os.WriteFile(path, utf16, 0o600); err != nil {
		t.Fatal(err)
	}
	prices, err := readPrices(path)
	if err != nil {
		t.Fatal(err)
	}
	const usage = `[{"app":"=shop","since":"2026-11-01","until":"2026-11-30","messages":1500,"function_calls":7}]`
	for format, want := range map[string]string{
		"table": "APP ITEM QUANTITY UNIT PRICE AMOUNT =shop messages 1.5 1000 2 3.00 =shop total 3.00 USD",
		"csv":   `app,since,until,currency,messages,egress,total "'=shop",2026-11-01,2026-11-30,USD,3.00,0.00,3.00`,
		"json":  `"price":"1","amount":"0.00"}],"total":"3.00","unpriced":["function_calls"]}]`,
	} {
		var out, warnings strings.Builder
		a := &app{&cli.App{Stdout: &out, Stderr: &warnings, JSON: format == "json"}}
		err := a.showUsage([]byte(usage), prices, format == "csv")
		if got := strings.Join(strings.Fields(out.String()), " "); err != nil || !strings.HasSuffix(got, want) {
			t.Errorf("%s: got %s, %v, want %s", format, got, err, want)
		}
		if !strings.Contains(warnings.String(), "without a price: function_calls") {
			t.Errorf("%s: the warnings are %q", format, &warnings)
		}
	}
}

func TestIncompleteUsageWarns(t *testing.T) {
	for usage, want := range map[string]bool{`[{"app":"a"}]`: false, `[{"app":"a"},{"app":"b","unreachable_nodes":1}]`: true} {
		for _, format := range []string{"table", "csv", "json"} {
			var out, warnings strings.Builder
			a := &app{&cli.App{Stdout: &out, Stderr: &warnings, JSON: format == "json"}}
			if err := a.showUsage([]byte(usage), nil, format == "csv"); err != nil || strings.Contains(warnings.String(), "incomplete") != want {
				t.Errorf("%s as %s: the warnings are %q, %v", usage, format, &warnings, err)
			}
		}
	}
}

func TestUnknownSizeIsNotZero(t *testing.T) {
	prices, err := pricing.Parse("prices.yaml", "currency: USD\nstorage: 1 per GB-month")
	if err != nil {
		t.Fatal(err)
	}
	const usage = `[{"app":"a","since":"2026-11-01","until":"2026-11-30","file_bytes":7,"stored_unknown":true}]`
	for _, c := range []struct {
		prices *pricing.Prices
		asCSV  bool
		want   string
	}{
		{nil, false, "0 unknown unknown 7 0"},
		{nil, true, "0,unknown,unknown,7,0"},
		{prices, false, "a storage unknown GB-month 1 unknown a total unknown"},
		{prices, true, "USD,unknown,unknown"},
	} {
		var out, warnings strings.Builder
		err := (&app{&cli.App{Stdout: &out, Stderr: &warnings}}).showUsage([]byte(usage), c.prices, c.asCSV)
		if got := strings.Join(strings.Fields(out.String()), " "); err != nil || !strings.Contains(got, c.want) {
			t.Errorf("got %s, %v; want %s", got, err, c.want)
		}
	}
}

func TestPastStorageCostWarns(t *testing.T) {
	for _, c := range []struct {
		price, month string
		want         bool
	}{
		{"storage: 1 per GB-month", "2020-01", true},
		{"file_storage: 1 per GB-month", "2020-01", true},
		{"stored_events: 1 per million event-months", "2020-01", true},
		{"egress: 1 per GB", "2020-01", false},
		{"storage: 1 per GB-month", "2999-01", false},
	} {
		prices, err := pricing.Parse("prices.yaml", c.price)
		if err != nil {
			t.Fatal(err)
		}
		usage := `[{"app":"a","since":"` + c.month + `-01","until":"` + c.month + `-31"}]`
		for _, format := range []string{"table", "csv", "json"} {
			var out, warnings strings.Builder
			a := &app{&cli.App{Stdout: &out, Stderr: &warnings, JSON: format == "json"}}
			if err := a.showUsage([]byte(usage), prices, format == "csv"); err != nil || strings.Contains(warnings.String(), "today's size") != c.want {
				t.Errorf("%v as %s: the warnings are %q, %v", c, format, &warnings, err)
			}
		}
	}
}

func TestNamesStayTextInCSV(t *testing.T) {
	for name, want := range map[string]string{
		"shop": "shop", "商店": "商店", "market2": "market2", `a,"b"`: `a,"b"`, "a;=1+1": "a;=1+1",
		"=1+1": "'=1+1", "+1": "'+1", "-1": "'-1", "@A1": "'@A1", " =1": "' =1", "＝1": "'＝1", "007": "'007", "TRUE": "'TRUE", "sept-2": "'sept-2",
	} {
		for _, separator := range ",;" {
			r := csv.NewReader(strings.NewReader(textCell(name)))
			r.Comma = separator
			if cells, err := r.Read(); err != nil || len(cells) != 1 || cells[0] != want {
				t.Errorf("%q split at %c is %q, %v, want %q", name, separator, cells, err, want)
			}
		}
	}
}

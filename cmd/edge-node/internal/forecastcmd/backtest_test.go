package forecastcmd

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

const firstTime = 1_767_225_600

// run runs a subcommand of forecast without a home folder or a cluster.
func run(ctx context.Context, stdin io.Reader, args string) (stdout, stderr string, err error) {
	var out, errOut strings.Builder
	shared := &cli.App{Stdin: stdin, Stdout: &out, Stderr: &errOut}
	cmd := Commands(shared)[0]
	cmd.PersistentFlags().BoolVar(&shared.JSON, "json", false, "")
	cmd.SilenceErrors, cmd.SilenceUsage = true, true
	cmd.SetArgs(strings.Fields(args))
	err = cmd.ExecuteContext(ctx)
	return out.String(), errOut.String(), err
}

// waves returns three weeks of hourly samples of the named series, interleaved and the latest
// first. Hour 300 is missing, and hour 400 has a spike.
func waves(names ...string) string {
	text := "series,t,value,note\n"
	for hour := 21*24 - 1; hour >= 0; hour-- {
		value := 500 + 400*math.Sin(float64(hour)*math.Pi/12) + 20*math.Sin(float64(hour)/7)
		if hour == 400 {
			value = 1100
		}
		for _, name := range names {
			if hour != 300 {
				text += fmt.Sprintf("%s,%d,%.1f,ignored\n", name, firstTime+3600*hour, value)
			}
		}
	}
	return text
}

func TestBacktestJSON(t *testing.T) {
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	if _, err := io.WriteString(z, waves("b", "a")); err != nil || z.Close() != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "load.csv") // compression is known by content
	if err := os.WriteFile(path, packed.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	out, warnings, err := run(t.Context(), nil, "backtest "+path+" --horizon 1d --json")
	if err != nil || warnings != "" {
		t.Fatal(err, warnings)
	}
	shape := regexp.MustCompile(`^\{"series":"[ab]","t":\d{10},"forecast":[\d.]+,"q90":[\d.]+,"q99":[\d.]+\}\n$`)
	seen := map[sampleLine]bool{}
	for line := range strings.Lines(out) {
		var l forecastLine
		if err := json.Unmarshal([]byte(line), &l); err != nil || !shape.MatchString(line) || l.Forecast > l.Q90 || l.Q90 > l.Q99 || seen[l.sampleLine] {
			t.Fatalf("invalid line %q: %v", line, err)
		}
		seen[l.sampleLine] = true
	}
	for hour := range 21 * 24 {
		if got, want := seen[sampleLine{"a", float64(firstTime + 3600*hour)}], hour >= 24 && hour != 300; got != want {
			t.Errorf("hour %d has a forecast: %v", hour, got)
		}
	}
	if piped, _, err := run(t.Context(), strings.NewReader(waves("a", "b")), "backtest - --horizon 24h --json"); err != nil || piped != out {
		t.Errorf("standard input gives another result: %v", err)
	}
}

func TestAnomaliesJSON(t *testing.T) {
	out, _, err := run(t.Context(), strings.NewReader(waves("a")), "anomalies - --json")
	if want := fmt.Sprintf("{\"series\":\"a\",\"t\":%d}\n", firstTime+3600*400); err != nil || out != want {
		t.Errorf("got %q, %v; want %q", out, err, want)
	}
}

func TestSummaries(t *testing.T) {
	const hostile = "x\x1b[2J\u009b\u202e"
	for args, want := range map[string]string{
		"backtest -":         `(?s)RELATIVE_MAE.*\nx\S+ +503 +1h +0\.\d\d +\d\.\d\d +[\d.]+% +[\d.]+% +\d+ +[\d.]+% +\d+ +\d+%\n.*Forecasts 1h ahead.*no longer than a week`,
		"anomalies -":        `(?s)x\S+ +503 +1 +1\n.*2026-01-17T16:00:00Z +1100 +\d+\.?\d* to 96\d\n`,
		"backtest - --json":  `"series":"x\\u001b\[2J\\u009b\\u202e"`,
		"anomalies - --json": `"series":"x\\u001b\[2J\\u009b\\u202e"`,
	} {
		out, warnings, err := run(t.Context(), strings.NewReader(waves(hostile)+"short"+hostile+",0,1\n"), args)
		if err != nil || !regexp.MustCompile(want).MatchString(out) || !strings.Contains(warnings, `the series "shortx\x1b`) {
			t.Errorf("%s: %v, printed\n%s%s", args, err, warnings, out)
		}
		if strings.ContainsAny(out+warnings, "\x1b\u009b\u202e") {
			t.Errorf("%s printed a control character", args)
		}
	}
}

func TestParseHorizon(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"30m": 30 * time.Minute, "1h": time.Hour, "24h": day, "1d": day, "1.5d": 36 * time.Hour, "1d6h": 30 * time.Hour, "1w": 7 * day, "3600s": time.Hour,
		"": 0, "1": 0, "0": 0, "-1h": 0, "d": 0, "8d": 0, "1ms": 0, "213504d": 0, "1day": 0, "1h2d": 0,
	} {
		got, err := parseHorizon(text)
		if got != want || (err != nil) != (want == 0) {
			t.Errorf("%q: got %v, %v; want %v", text, got, err, want)
		}
	}
}

func TestFlagsAndErrors(t *testing.T) {
	const unclear = "series;t;value\nsessions;01/02/2026 10:00;1.500\nsessions;01/02/2026 11:00;1.500\n"
	for args, want := range map[string]string{
		"backtest":                                  "missing FILE",
		"backtest absent.csv":                       "absent.csv",
		"backtest - --horizon soon":                 `invalid --horizon "soon"`,
		"backtest - --decimal dot":                  `invalid --decimal "dot"`,
		"anomalies - --date-order ymd":              `invalid --date-order "ymd"`,
		"anomalies - --time-zone Mars":              `invalid --time-zone "Mars"`,
		"--series cpus":                             `invalid --series "cpus"`,
		"import - --as users":                       `invalid --as "users"`,
		"backtest -":                                "standard input, line 2: \"1.500\" could have",
		"backtest - --decimal comma":                "--date-order dmy",
		"import - --decimal comma --date-order dmy": "are 1h apart",
		"backtest - --json --decimal comma --date-order dmy --time-zone UTC": `"t":1769943600,"forecast":1500,`,
		"backtest - --json --decimal point --date-order mdy --time-zone UTC": `"t":1767351600,"forecast":1.5,`,
	} {
		if out, _, err := run(t.Context(), strings.NewReader(unclear), args); !strings.Contains(fmt.Sprint(out, err), want) {
			t.Errorf("%s: got %q, %v; want %q", args, out, err, want)
		}
	}
}

func TestInterruptWhileReading(t *testing.T) {
	in, typed := io.Pipe()
	defer typed.Close()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, _, err := run(ctx, in, "backtest -"); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}

//go:build e2e

package main

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

// A region whose nodes refuse all that is sent is seen at once, and a node that came back at another
// address is one node.
func TestLook(t *testing.T) {
	var of strings.Builder
	for second := range 121 {
		at := time.Now().Unix() - 120 + int64(second)
		seen := func(node, address string, refused int) {
			for series, value := range map[string]int{
				`starling_info{region="` + node[:3] + `",node="` + node + `",`: 1,
				`process_start_time_seconds{`:                                  1,
				`starling_sends_ended_total{outcome="acked",`:                  0,
				`starling_sends_ended_total{outcome="failed",`:                 0,
				`starling_sends_refused_total{code="overloaded",`:              refused,
				`starling_ack_seconds_count{`:                                  0,
				`starling_ack_seconds_bucket{le="0.5",`:                        0,
				`starling_relay_lag_seconds_count{`:                            0,
				`starling_relay_lag_seconds_bucket{le="0.5",`:                  0,
				`starling_sessions_opened_total{`:                              0,
				`starling_sessions_refused_total{code="internal",`:             0,
				`starling_sessions_ended_total{code="internal",`:               0,
			} {
				fmt.Fprintf(&of, "%sjob=\"starling\",instance=%q} %d %d\n", series, address, value, at)
			}
		}
		if second < 50 {
			seen("fra-1", "192.0.2.1:7443", 0)
		} else {
			seen("fra-1", "192.0.2.9:7443", 20*second)
		}
		seen("fra-2", "192.0.2.2:7443", 20*second)
		seen("iad-1", "192.0.2.3:7443", 0)
	}
	l, err := started(t, of.String()).look(t.Context(), "fra", time.Minute, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	if enough, err := l.judge(2, 1000, false); l.Nodes != 2 || !enough || err == nil || !strings.Contains(err.Error(), "sends SLO") {
		t.Errorf("%v: enough %v, %v", l, enough, err)
	}
}

// Each crash counts once, whether or not the node reports its start time.
func TestCrashes(t *testing.T) {
	var series strings.Builder
	now := time.Now().Unix()
	for second := range 121 {
		for _, region := range []string{"fra", "iad", "sin"} {
			values := map[string]int{
				`starling_info{region="` + region + `",node="` + region + `-1",`: 1, `process_cpu_seconds_total{`: second,
				`starling_sends_ended_total{outcome="acked",`: second, `starling_sends_ended_total{outcome="failed",`: 0,
				`starling_sends_refused_total{code="overloaded",`: 0, `starling_sessions_opened_total{`: second,
				`starling_ack_seconds_count{`: second, `starling_ack_seconds_bucket{le="0.5",`: second,
				`starling_relay_lag_seconds_count{`: second, `starling_relay_lag_seconds_bucket{le="0.5",`: second,
				`starling_sessions_refused_total{code="internal",`: 0, `starling_sessions_ended_total{code="internal",`: 0,
			}
			if region != "fra" { // restarts at second 100
				values[`process_cpu_seconds_total{`] = second % 100
			}
			if region == "sin" {
				values[`process_start_time_seconds{`] = second / 100
			}
			for name, value := range values {
				fmt.Fprintf(&series, "%sjob=\"starling\",instance=%q} %d %d\n", name, region, value, now-120+int64(second))
			}
		}
	}
	p := started(t, series.String())
	for region, want := range map[string]float64{"fra": 0, "iad": 1, "sin": 1} {
		if l, err := p.look(t.Context(), region, 2*time.Minute, 2*time.Minute); err != nil || l.Crashes != want {
			t.Errorf("%s: got %+v, %v; want %v crashes", region, l, err, want)
		}
	}
}

// A restart between the deployment and the next scrape is a crash, even if the node's clock is off.
func TestCrashBeforeFirstScrape(t *testing.T) {
	// Times are seconds after the deployment. Scrapes are at -30, 30 and 90.
	nodes := map[string]struct{ start, skew, firstScrape, want int64 }{
		"healthy":       {-1, 0, -30, 0},
		"healthy-ahead": {-1, 100, -30, 0},
		"added":         {25, 0, 30, 0},
		"crashed":       {25, 0, -30, 1},
		"crashed-slow":  {25, -100, -30, 1},
		"crashed-later": {50, 0, -30, 1},
	}
	deployed := time.Now().Unix() - 120
	var series strings.Builder
	for name, n := range nodes {
		for at := n.firstScrape; at < 120; at += 60 {
			start := n.start
			if at < start {
				start = -1000
			}
			fmt.Fprintf(&series, "process_start_time_seconds{instance=%q} %d %d\n", name, deployed+n.skew+start, deployed+at)
			fmt.Fprintf(&series, "starling_clock_seconds{instance=%q} %d %d\n", name, deployed+n.skew+at, deployed+at)
		}
	}
	p := started(t, series.String())
	for name, n := range nodes {
		query := crashQuery(fmt.Sprintf("instance=%q", name), time.Since(time.Unix(deployed, 0)))
		if got, err := p.value(t.Context(), query); err != nil || got != float64(n.want) {
			t.Errorf("%s: got %v, %v; want %d crashes", name, got, err, n.want)
		}
	}
}

// started is a Prometheus that has our rules and these series.
func started(t *testing.T, series string) *prometheus {
	t.Helper()
	if _, err := exec.LookPath("prometheus"); err != nil {
		t.Skip("needs Debian's package prometheus")
	}
	dir := t.TempDir()
	rules, err := filepath.Abs("../observability/rules.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{"series": series + "# EOF\n", "config": fmt.Sprintf("rule_files: [%q]\n", rules)} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if out, err := exec.Command("promtool", "tsdb", "create-blocks-from", "openmetrics", dir+"/series", dir+"/data").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	c := exec.Command("prometheus", "--config.file="+dir+"/config", "--storage.tsdb.path="+dir+"/data", "--web.listen-address=127.0.0.1:0")
	said, err := c.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = c.Process.Kill()
		_ = c.Wait()
	})
	p, log := &prometheus{job: "starling"}, ""
	for lines := bufio.NewScanner(said); lines.Scan(); log += lines.Text() + "\n" {
		if m := regexp.MustCompile(`Listening on" address=(\S+)`).FindStringSubmatch(lines.Text()); m != nil {
			p.url = "http://" + m[1]
		}
		if strings.Contains(lines.Text(), "ready to receive web requests") {
			return p
		}
	}
	t.Fatalf("Prometheus has ended: %s", log)
	return nil
}

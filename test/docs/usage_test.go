//go:build e2e && unix

package docs_test

import (
	"regexp"
	"strings"
	"testing"
	"time"
)

// priceUsage runs the page on usage and cost.
func priceUsage(t *testing.T, page *document) {
	_, _, run := installed(t, page, 1)
	period := startUsagePeriod(page, run)
	mesh := run("mesh")
	mesh.wait(t, "chat lobby")
	usage := run("usage")
	usage.end(t)
	usage.wait(t, "FUNCTION_CALLS")
	const oneMessage = ",USD,0.000001,"
	period.await(t, "prices", oneMessage)
	quota := run("quota")
	quota.end(t)
	quota.wait(t, "1000000")
	mesh.interrupt(t)
}

// usagePeriod runs the commands of a page that show usage. They show the current UTC day or month,
// which can end during the test.
type usagePeriod struct {
	page     *document
	run      func(name string) *terminal
	firstDay string
}

// startUsagePeriod must be called before the cluster counts anything.
func startUsagePeriod(page *document, run func(name string) *terminal) usagePeriod {
	return usagePeriod{page, run, utcDay()}
}

func utcDay() string { return time.Now().UTC().Format(time.DateOnly) }

var usageCommand = regexp.MustCompile(`(?m)^edge-node apps usage\b.*`)

// await repeats a block until it prints want, because nodes count once a second. The block runs as
// written until midnight, and then with the test's first day as the start of the period.
func (p usagePeriod) await(t *testing.T, name, want string) {
	t.Helper()
	asWritten := p.page.command(t, name, 0)
	for deadline := time.Now().Add(patience); ; <-time.After(again) {
		if utcDay() != p.firstDay {
			p.page.blocks[name][0] = usageCommand.ReplaceAllString(asWritten, "$0 --since "+p.firstDay)
		}
		shell := p.run(name)
		shell.end(t)
		if strings.Contains(shell.text(), want) {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("%s\ndid not print %q:\n%s", shell.line, want, shell.text())
		}
	}
}

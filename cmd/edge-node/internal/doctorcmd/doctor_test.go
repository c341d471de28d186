package doctorcmd

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/internal/feature/bot/llm"
	"github.com/starling-im/starling/internal/feature/bot/llm/llmtest"
	"github.com/starling-im/starling/internal/ops/opstool"
)

// fakeCluster answers the doctor with findings, and other operations with an empty result.
type fakeCluster struct {
	findings []admin.Finding
	asked    []string
}

func (c *fakeCluster) Query(_ context.Context, what string, _ ...string) ([]byte, error) {
	if c.asked = append(c.asked, what); what == admin.Doctor.Name {
		return json.Marshal(admin.Diagnosis{Findings: c.findings, Node: "fra-1", Nodes: 3, Responding: 2})
	}
	return []byte("null"), nil
}

var nodeDown = admin.Finding{
	Code: "node_down", Severity: admin.SeverityWarning, Summary: "Node fra-3 is down.", Evidence: []string{"it is\x1b[2J silent", "for long"},
	Cause: "It stopped.", Command: "edge-node nodes show fra-3", Runbook: "https://example.com/",
}

// run returns the output of the command. Without a model it asks none.
func run(t *testing.T, c *fakeCluster, model *llmtest.Server, asJSON bool) (string, error) {
	var out strings.Builder
	var o options
	var client *llm.Client
	if model != nil {
		o, client = options{url: llmtest.URL, question: "What now?"}, model.Client()
	}
	err := (&app{&cli.App{Stdout: &out, JSON: asJSON}}).doctor(t.Context(), c, client, o, "--context prod ")
	return out.String(), err
}

func foundProblems(err error) bool {
	_, is := errors.AsType[*ProblemsError](err)
	return is
}

func TestReport(t *testing.T) {
	out, err := run(t, &fakeCluster{findings: []admin.Finding{nodeDown}}, nil, false)
	const want = "1. WARNING node_down: Node fra-3 is down.\n   Evidence: it is\uFFFD[2J silent\n             for long\n   Cause:    It stopped.\n" +
		"   Next:     edge-node --context prod nodes show fra-3\n   Runbook:  https://example.com/\n\n1 finding. 2 of 3 nodes responded to fra-1.\n"
	if out != want || !foundProblems(err) {
		t.Errorf("printed\n%s\nand returned %v", out, err)
	}
	for _, findings := range [][]admin.Finding{{}, {{Severity: admin.SeverityInfo}}} {
		if out, err := run(t, &fakeCluster{findings: findings}, nil, true); err != nil || !json.Valid([]byte(out)) {
			t.Errorf("with %v: printed %s and returned %v", findings, out, err)
		}
	}
}

func TestModelChangesNothing(t *testing.T) {
	calls := []llm.ToolCall{{ID: "a", Name: "drain", Arguments: `{"node":"fra-1"}`}, {ID: "b", Name: "groups.recover"}, {ID: "c", Name: "list_nodes", Arguments: `{"what":"apps.export"}`}}
	for _, tool := range opstool.All() {
		call := llm.ToolCall{ID: tool.Name, Name: tool.Name}
		if tool.Name == "explain_group" {
			call.Arguments = `{"group":1}`
		}
		calls = append(calls, call)
	}
	cluster, model := &fakeCluster{findings: []admin.Finding{nodeDown}}, &llmtest.Server{}
	model.Enqueue(llmtest.Reply{ToolCalls: calls}, llmtest.Reply{Deltas: []string{"Start it.\x1b]0;title\a\r\n1. CRITICAL forged"}})
	out, err := run(t, cluster, model, false)
	if !foundProblems(err) || !strings.HasSuffix(out, "get_usage):\n| Start it.\uFFFD]0;title\uFFFD\n| 1. CRITICAL forged\n") {
		t.Errorf("printed %q and returned %v", out, err)
	}
	if len(cluster.asked) != 1+len(opstool.All()) {
		t.Errorf("the cluster was asked %q", cluster.asked)
	}
	for _, spec := range admin.Specs() {
		if slices.Contains(cluster.asked, spec.Name) && (spec.Permission.Scope != "read" || spec.Audit != admin.AuditNone) {
			t.Errorf("the model reached %s", spec.Name)
		}
	}
	messages := model.Requests()[1].Messages
	if prompt := messages[1].Content; !strings.Contains(prompt, nodeDown.Summary) || !strings.HasSuffix(prompt, "What now?") {
		t.Errorf("the prompt is %q", prompt)
	}
	for i, m := range messages[3:] {
		if strings.HasPrefix(m.Content, "error: ") != (i < 3) {
			t.Errorf("the result of %s is %s", calls[i].Name, m.Content)
		}
	}
}

func TestModelIsBounded(t *testing.T) {
	calls := []llm.ToolCall{{ID: "a", Name: "list_nodes"}, {ID: "b", Name: "list_nodes"}, {ID: "c", Name: "list_nodes"}}
	cluster, model := &fakeCluster{}, &llmtest.Server{Script: func(llmtest.Request) llmtest.Reply { return llmtest.Reply{ToolCalls: calls} }}
	_, err := run(t, cluster, model, false)
	if requests := model.Requests(); err == nil || len(requests) != maxRounds || len(requests[maxRounds-1].Tools) > 0 || len(cluster.asked) != 1+maxToolCalls {
		t.Errorf("after %d requests and %d queries: %v", len(requests), len(cluster.asked), err)
	}

	model = &llmtest.Server{}
	model.Enqueue(llmtest.Reply{Deltas: slices.Repeat([]string{strings.Repeat("x", 1<<10)}, 100)})
	if out, err := run(t, cluster, model, false); err != nil || len(out) > maxAnswerBytes+1<<10 || !strings.Contains(out, "cut off") {
		t.Errorf("printed %d bytes and returned %v", len(out), err)
	}
}

func TestModelWithoutTools(t *testing.T) {
	model := &llmtest.Server{Script: func(r llmtest.Request) llmtest.Reply {
		if len(r.Tools) > 0 {
			return llmtest.Reply{Status: http.StatusBadRequest}
		}
		return llmtest.Reply{Text: "All is well."}
	}}
	if out, err := run(t, &fakeCluster{}, model, false); err != nil || !strings.HasSuffix(out, "| All is well.\n") {
		t.Errorf("printed %q and returned %v", out, err)
	}
}

func TestReportSurvivesAFailingModel(t *testing.T) {
	for _, asJSON := range []bool{false, true} {
		model := &llmtest.Server{Script: func(llmtest.Request) llmtest.Reply { return llmtest.Reply{Status: http.StatusServiceUnavailable} }}
		out, err := run(t, &fakeCluster{findings: []admin.Finding{nodeDown}}, model, asJSON)
		if !strings.Contains(out, nodeDown.Summary) || err == nil || foundProblems(err) || !strings.Contains(err.Error(), "503") {
			t.Errorf("printed %q and returned %v", out, err)
		}
	}
}

func TestBadArguments(t *testing.T) {
	for want, args := range map[string][]string{
		"require --ai":     {"why?"},
		"must be a URL":    {"--ai", "why is it slow?"},
		"user or password": {"--ai", "http://me:key@127.0.0.1/v1"},
		"the limit is":     {"--ai", "http://127.0.0.1/v1", strings.Repeat("x", maxQuestionBytes+1)},
	} {
		cmd := Commands(&cli.App{})[0]
		cmd.SilenceErrors, cmd.SilenceUsage = true, true
		cmd.SetArgs(args)
		if usage, ok := errors.AsType[*cli.UsageError](cmd.Execute()); !ok || !strings.Contains(usage.Problem, want) {
			t.Errorf("%.40q: got %v, want %q", args, usage, want)
		}
	}
}

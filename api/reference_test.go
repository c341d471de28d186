package api

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	apiv1 "github.com/starling-im/starling/api/v1"
)

var update = flag.Bool("update", false, "write the reference anew")

// schema is what the reference shows of one in the OpenAPI document.
type schema struct {
	Ref                  string `json:"$ref"`
	Type                 any
	Format, Description  string
	Items                *schema
	AdditionalProperties *schema
	Properties           map[string]*schema
	Enum                 []string
}

type document struct {
	Tags  []struct{ Name, Description string }
	Paths map[string]struct {
		Post struct {
			Tags                     []string
			OperationID, Description string
			RequestBody              struct {
				Content map[string]struct{ Schema *schema }
			}
			Responses map[string]struct {
				Content map[string]struct{ Schema *schema }
			}
		}
	}
	Components struct{ Schemas map[string]*schema }
}

// TestReference holds the reference to what the API is.
func TestReference(t *testing.T) {
	const file, begins = "../docs/reference/api.md", "-update -->\n"
	page, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	before, _, ok := strings.Cut(string(page), begins)
	var d document
	if err := json.Unmarshal(apiv1.OpenAPI, &d); err != nil || !ok {
		t.Fatalf("the page has no place for the rest, or %v", err)
	}
	want := before + begins + refusals() + d.calls() + d.types()
	if want == string(page) {
		return
	}
	if !*update {
		t.Fatalf("%s is not what the API is: write it with -update", file)
	}
	if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
		t.Fatal(err)
	}
}

// refusals is the table of codes.
func refusals() string {
	by := map[string][]string{}
	for ours, code := range codes {
		by[code.String()] = append(by[code.String()], "`"+ours+"`")
	}
	var b strings.Builder
	b.WriteString("\n| `code` | Protocol error codes |\n|---|---|\n")
	for _, code := range slices.Sorted(maps.Keys(by)) {
		fmt.Fprintf(&b, "| `%s` | %s |\n", code, strings.Join(slices.Sorted(slices.Values(by[code])), ", "))
	}
	b.WriteString("| `internal` | all others |\n")
	return b.String()
}

func (d *document) calls() string {
	var b strings.Builder
	for _, service := range d.Tags {
		fmt.Fprintf(&b, "\n## %s\n\n%s\n", service.Name, service.Description)
		for _, path := range slices.Sorted(maps.Keys(d.Paths)) {
			is := d.Paths[path].Post
			if is.Tags[0] != service.Name {
				continue
			}
			results := is.Responses["200"].Content
			asks, answers := is.RequestBody.Content["application/json"].Schema.name(), cmp.Or(results["application/json"].Schema, results["text/event-stream"].Schema).name()
			fmt.Fprintf(&b, "\n### %s\n\n%s Returns [`%s`](#%s).\n", is.OperationID, is.Description, answers, strings.ToLower(answers))
			b.WriteString(d.Components.Schemas[asks].table())
			delete(d.Components.Schemas, asks)
		}
	}
	return b.String()
}

// types has what calls have in common, and what they answer.
func (d *document) types() string {
	var b strings.Builder
	b.WriteString("\n## Types\n")
	for _, name := range slices.Sorted(maps.Keys(d.Components.Schemas)) {
		if is := d.Components.Schemas[name]; name != "ConnectError" {
			fmt.Fprintf(&b, "\n### %s\n\n%s\n%s", name, is.Description, is.table())
		}
	}
	return b.String()
}

// table is that of the fields.
func (s *schema) table() string {
	if len(s.Properties) == 0 {
		return ""
	}
	var b strings.Builder
	b.WriteString("\n| Field | Type | Description |\n|---|---|---|\n")
	for _, name := range slices.Sorted(maps.Keys(s.Properties)) {
		fmt.Fprintf(&b, "| `%s` | %s | %s |\n", name, s.Properties[name].kind(), s.Properties[name].Description)
	}
	return b.String()
}

func (s *schema) name() string { return strings.TrimPrefix(s.Ref, "#/components/schemas/") }

func (s *schema) kind() string {
	switch call, asks := strings.CutSuffix(s.name(), "Request"); {
	case asks:
		return fmt.Sprintf("[%s](#%s) request", call, strings.ToLower(call))
	case s.Ref != "":
		return fmt.Sprintf("[%s](#%s)", s.name(), strings.ToLower(s.name()))
	case s.Items != nil:
		return "list of " + s.Items.kind()
	case s.AdditionalProperties != nil:
		return "map of " + s.AdditionalProperties.kind()
	case s.Format != "":
		return s.Format
	}
	return fmt.Sprint(s.Type)
}

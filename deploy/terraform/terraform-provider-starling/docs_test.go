package main

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
)

var update = flag.Bool("update", false, "write the pages anew")

// TestDocs holds the page of each resource to what it is, with the example of the README.
func TestDocs(t *testing.T) {
	readme, err := os.ReadFile("../README.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, make := range (starling{}).Resources(context.Background()) {
		r := make()
		var name resource.MetadataResponse
		r.Metadata(context.Background(), resource.MetadataRequest{}, &name)
		example := regexp.MustCompile(`(?ms)^resource "` + name.TypeName + `".*?^}$`).Find(readme)
		if example == nil {
			t.Errorf("the README has no example of a %s", name.TypeName)
		}
		file := filepath.Join("docs", "resources", strings.TrimPrefix(name.TypeName, "starling_")+".md")
		want := page(name.TypeName, string(example), r)
		if *update {
			if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if is, err := os.ReadFile(file); err != nil || string(is) != want {
			t.Errorf("%s is not what the provider says: go test . -run Docs -update", file)
		}
	}
}

// page is what people read of a resource.
func page(name, example string, r resource.Resource) string {
	var is resource.SchemaResponse
	r.Schema(context.Background(), resource.SchemaRequest{}, &is)
	var b strings.Builder
	fmt.Fprintf(&b, "# %s\n\n%s\n\n```hcl\n%s\n```\n\n| Attribute | Type | Description |\n|---|---|---|\n", name, is.Schema.MarkdownDescription, example)
	writeRows(&b, "", is.Schema.Attributes)
	fmt.Fprintf(&b, "\nThe ID for `terraform import` is `%s`.\n", r.(interface{ id() string }).id())
	return b.String()
}

// writeRows writes a table row for each attribute, followed by those of its nested attributes.
func writeRows(b *strings.Builder, prefix string, attributes map[string]schema.Attribute) {
	for _, name := range slices.Sorted(maps.Keys(attributes)) {
		a := attributes[name]
		kind := strings.ToLower(strings.NewReplacer("types.", "", "basetypes.", "", "Type", "", "[", " of ", "]", "", "Int64", "number").Replace(a.GetType().String()))
		var nested map[string]schema.Attribute
		switch a := a.(type) {
		case schema.SingleNestedAttribute:
			kind, nested = "object", a.Attributes
		case schema.MapNestedAttribute:
			kind, nested = "map of object", a.NestedObject.Attributes
		}
		switch {
		case a.IsRequired():
			kind += ", required"
		case !a.IsOptional():
			kind += ", read-only"
		}
		if a.IsSensitive() {
			kind += ", sensitive"
		}
		fmt.Fprintf(b, "| `%s` | %s | %s |\n", prefix+name, kind, a.GetMarkdownDescription())
		writeRows(b, prefix+name+".", nested)
	}
}

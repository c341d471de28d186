package main

import (
	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

// What most attributes are: required ones, those that stay as they are in the mesh unless a configuration
// says something, and those that the mesh alone says.

func required(is string) schema.StringAttribute {
	return schema.StringAttribute{Required: true, MarkdownDescription: is}
}

func text(is string) schema.StringAttribute {
	return schema.StringAttribute{Optional: true, Computed: true, MarkdownDescription: is}
}

func number(is string) schema.Int64Attribute {
	return schema.Int64Attribute{Optional: true, Computed: true, MarkdownDescription: is}
}

func yes(is string) schema.BoolAttribute {
	return schema.BoolAttribute{Optional: true, Computed: true, MarkdownDescription: is}
}

func names(is string) schema.SetAttribute {
	return schema.SetAttribute{Optional: true, Computed: true, ElementType: types.StringType, MarkdownDescription: is}
}

func secret(is string) schema.StringAttribute {
	return schema.StringAttribute{Computed: true, Sensitive: true, MarkdownDescription: is}
}

func told(is string) schema.StringAttribute {
	return schema.StringAttribute{Computed: true, MarkdownDescription: is}
}

func requiredSet(doc string) schema.Attribute {
	return schema.SetAttribute{Required: true, ElementType: types.StringType, MarkdownDescription: doc}
}

// The following attributes are null in the state if the configuration omits them.

func optional(doc string) schema.Attribute {
	return schema.StringAttribute{Optional: true, MarkdownDescription: doc}
}

func sensitive(doc string) schema.Attribute {
	return schema.StringAttribute{Optional: true, Sensitive: true, MarkdownDescription: doc}
}

func toggle(doc string) schema.Attribute {
	return schema.BoolAttribute{Optional: true, MarkdownDescription: doc}
}

func optionalSet(doc string) schema.Attribute {
	return schema.SetAttribute{Optional: true, ElementType: types.StringType, MarkdownDescription: doc}
}

// Defaults of settings.
var (
	off     = types.BoolValue(false)
	zero    = types.Int64Value(0)
	empty   = types.StringValue("")
	noNames = stringSet()
)

func stringSet(names ...string) types.Set {
	values := []attr.Value{}
	for _, name := range names {
		values = append(values, types.StringValue(name))
	}
	return types.SetValueMust(types.StringType, values)
}

// all is a list that is never nil, since nothing said is something else than nothing there.
func all(list []string) []string { return append([]string{}, list...) }

package main

import (
	"context"
	"os"

	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/provider"
	"github.com/hashicorp/terraform-plugin-framework/provider/schema"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

// contextVariable stands in where a configuration does not say which mesh.
const contextVariable = "STARLING_CONTEXT"

type starling struct{}

func newProvider() provider.Provider { return starling{} }

func (starling) Metadata(_ context.Context, _ provider.MetadataRequest, resp *provider.MetadataResponse) {
	resp.TypeName, resp.Version = "starling", version
}

func (starling) Schema(_ context.Context, _ provider.SchemaRequest, resp *provider.SchemaResponse) {
	resp.Schema = schema.Schema{
		MarkdownDescription: "Manages the apps, sites and join tokens of a Starling cluster.",
		Attributes: map[string]schema.Attribute{
			"context": schema.StringAttribute{
				Optional: true, Sensitive: true,
				MarkdownDescription: "The output of `edge-node context` on a node. Defaults to `$" + contextVariable + "`. Contains the operator key.",
			},
		},
	}
}

func (starling) Configure(ctx context.Context, req provider.ConfigureRequest, resp *provider.ConfigureResponse) {
	var text types.String
	resp.Diagnostics.Append(req.Config.GetAttribute(ctx, path.Root("context"), &text)...)
	if text.IsNull() {
		text = types.StringValue(os.Getenv(contextVariable))
	}
	if text.IsUnknown() {
		resp.Diagnostics.AddAttributeError(path.Root("context"), "The context is not known yet", "Create the cluster first with terraform apply -target.")
	} else if text.ValueString() == "" {
		resp.Diagnostics.AddAttributeError(path.Root("context"), "Missing cluster context", "Set context, or $"+contextVariable+", to the output of `edge-node context --data FOLDER` on a node.")
	}
	if resp.Diagnostics.HasError() {
		return
	}
	m, err := newMesh(text.ValueString())
	if err != nil {
		resp.Diagnostics.AddAttributeError(path.Root("context"), "Invalid cluster context", err.Error())
		return
	}
	resp.ResourceData = m
}

func (starling) DataSources(context.Context) []func() datasource.DataSource { return nil }

func (starling) Resources(context.Context) []func() resource.Resource {
	return []func() resource.Resource{newApp, newKey, newRoom, newRule, newWebhook, newBot, newFunction, newJoinToken, newSite, newPush, newIssuer, newFilter}
}

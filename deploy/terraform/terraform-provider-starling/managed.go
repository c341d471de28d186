package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/types"
	"github.com/hashicorp/terraform-plugin-go/tftypes"
)

// managedAttribute tells a setting that was removed from the configuration from one that was never in
// it. It is not private state, because Terraform discards that of a plan without changes. It is null in
// a state of release 0.3.0 or earlier, until the resource changes.
const managedAttribute = "managed_settings"

var managedSchema = schema.SetAttribute{
	Computed: true, ElementType: types.StringType,
	MarkdownDescription: "The settings that the configuration sets. Each returns to its default when it is removed.",
}

// settings returns the attributes that have the cluster's value if the configuration omits them.
func (r *kind[T]) settings() (names []string) {
	for name, a := range r.schema.Attributes {
		if a.IsOptional() && a.IsComputed() {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// manages reports whether a state lists a setting in managedAttribute.
func (a attributes) manages(name string) bool {
	var managed []tftypes.Value
	return a[managedAttribute].As(&managed) == nil && slices.ContainsFunc(managed, tftypes.NewValue(tftypes.String, name).Equal)
}

// unmanaged returns the settings that the configuration omits and the plan leaves unchanged.
func (r *kind[T]) unmanaged(plan, was, config attributes) []string {
	return slices.DeleteFunc(r.settings(), func(name string) bool { return !config[name].IsNull() || !plan[name].Equal(was[name]) })
}

// defaultOf returns a setting's default, which is unknown if the cluster chooses it.
func (r *kind[T]) defaultOf(ctx context.Context, name string, diags *diag.Diagnostics) tftypes.Value {
	listed, ok := r.defaults[name]
	if !ok {
		return tftypes.NewValue(r.schema.Attributes[name].GetType().TerraformType(ctx), tftypes.UnknownValue)
	}
	value, err := listed.ToTerraformValue(ctx)
	if err != nil {
		diags.AddError("Cannot plan the default of "+name, err.Error())
	}
	return value
}

// planOmitted resets the settings that were removed from the configuration, and keeps everything else that it omits.
func (r *kind[T]) planOmitted(ctx context.Context, plan, was, config attributes, diags *diag.Diagnostics) {
	for name := range plan {
		if !plan[name].IsKnown() && config[name].IsNull() {
			plan[name] = was[name]
		}
	}
	var doubtful []string
	for _, name := range r.settings() {
		byDefault, why := r.defaultOf(ctx, name, diags), r.fixed[name]
		switch {
		case !config[name].IsNull(), was[name].IsNull(), was[name].Equal(byDefault), slices.Contains(r.kept, name):
		case was[managedAttribute].IsNull() && byDefault.IsKnown() && why == "":
			doubtful = append(doubtful, name)
		case !was.manages(name):
		case why != "":
			diags.AddAttributeWarning(path.Root(name), fmt.Sprintf("%s of a starling_%s keeps its value", name, r.name), why)
		default:
			plan[name] = byDefault
		}
	}
	if len(doubtful) > 0 {
		diags.AddWarning("Settings of a starling_"+r.name+" keep their values", fmt.Sprintf(
			"The configuration omits these settings, and they differ from their defaults: %s. The state is from an earlier provider, which did not "+
				"record whether Terraform set them. To reset one, set its default explicitly. The next change of this resource starts the record.",
			strings.Join(doubtful, ", ")))
	}
}

// ValidateConfig notes a configuration as it was written. In the one that ModifyPlan gets, ignore_changes
// has filled in settings from the state, which must not count as managed.
func (r *kind[T]) ValidateConfig(_ context.Context, req resource.ValidateConfigRequest, resp *resource.ValidateConfigResponse) {
	config := attributesOf(req.Config.Raw, &resp.Diagnostics)
	if id, ok := r.idOf(config); ok && r.mesh != nil {
		r.mesh.written.Store(r.name+" "+id, config.only(r.settings()...))
	}
}

// planManaged records the settings of the configuration. An upgrade of the provider alone plans no change.
func (r *kind[T]) planManaged(plan, was, config attributes) {
	record, ok := plan[managedAttribute]
	untracked := len(was) > 0 && was[managedAttribute].IsNull()
	if !ok || untracked && !plan.differs(was) {
		return
	}
	for name, value := range config {
		// An unknown value may turn out to be null, or to be no change.
		if !value.IsFullyKnown() && (untracked || slices.Contains(r.settings(), name)) {
			plan[managedAttribute] = tftypes.NewValue(record.Type(), tftypes.UnknownValue)
			return
		}
	}
	if id, ok := r.idOf(config); ok {
		if written, ok := r.mesh.written.Load(r.name + " " + id); ok {
			config = written.(attributes)
		}
	}
	managed := []tftypes.Value{}
	for _, name := range r.settings() {
		if !config[name].IsNull() {
			managed = append(managed, tftypes.NewValue(tftypes.String, name))
		}
	}
	plan[managedAttribute] = tftypes.NewValue(record.Type(), managed)
}

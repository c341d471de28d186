package main

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-go/tftypes"
)

// attributes are those of a configuration, plan or state. They are empty if it has no resource.
type attributes map[string]tftypes.Value

func attributesOf(object tftypes.Value, diags *diag.Diagnostics) attributes {
	var values map[string]tftypes.Value
	if err := object.As(&values); err != nil {
		diags.AddError("Cannot read the attributes", err.Error())
	}
	return maps.Clone(values) // As shares the object's map
}

func (a attributes) object(t tftypes.Type) tftypes.Value {
	return tftypes.NewValue(t, map[string]tftypes.Value(a))
}

// only returns the attributes with the given names.
func (a attributes) only(names ...string) attributes {
	kept := maps.Clone(a)
	maps.DeleteFunc(kept, func(name string, _ tftypes.Value) bool { return !slices.Contains(names, name) })
	return kept
}

// without returns a copy in which the named attributes are null.
func (a attributes) without(names []string) attributes {
	rest := maps.Clone(a)
	for _, name := range names {
		rest[name] = tftypes.NewValue(a[name].Type(), nil)
	}
	return rest
}

// withoutUnknown returns a copy in which the named attributes are null if the cluster will choose them.
func (a attributes) withoutUnknown(names []string) attributes {
	return a.without(slices.DeleteFunc(slices.Clone(names), func(name string) bool { return a[name].IsKnown() }))
}

// differs reports whether a plan changes anything in the cluster.
func (a attributes) differs(was attributes) bool {
	for name, value := range a {
		if name != managedAttribute && !value.Equal(was[name]) {
			return true
		}
	}
	return false
}

// ModifyPlan plans the settings that the configuration omits, and refuses what the apply could not do.
func (r *kind[T]) ModifyPlan(ctx context.Context, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	diags := &resp.Diagnostics
	was, plan, config := attributesOf(req.State.Raw, diags), attributesOf(req.Plan.Raw, diags), attributesOf(req.Config.Raw, diags)
	exists := len(was) > 0
	if exists {
		r.see(was, inState, diags)
	} else {
		r.see(plan, toCreate, diags)
	}
	if exists && r.warn != nil {
		r.warn(plan, was, diags)
	}
	if len(plan) == 0 || diags.HasError() {
		return
	}
	if exists {
		r.planOmitted(ctx, plan, was, config, diags)
		r.planFixed(plan, was, resp)
	}
	if r.irreplaceable != "" && len(resp.RequiresReplace) > 0 && !req.Config.Raw.IsFullyKnown() {
		diags.AddError("All attributes of a starling_"+r.name+" that is replaced must be known during the plan",
			"Otherwise its successor cannot be checked first. "+r.irreplaceable+" Apply the values' sources first, with -target.")
	}
	if exists && r.replan != nil {
		if err := r.replan(plan, was); err != nil {
			diags.AddError("Cannot plan starling_"+r.name, err.Error())
		}
	}
	r.planManaged(plan, was, config)
	resp.Plan.Raw = plan.object(req.Plan.Raw.Type())

	// Terraform plans again during the apply, when all values are known.
	if r.check == nil || diags.HasError() || !req.Config.Raw.IsFullyKnown() || exists && !plan.differs(was) {
		return
	}
	var old *T
	if exists {
		old = r.decode(ctx, was, diags)
	}
	is := r.decode(ctx, plan.withoutUnknown(slices.Collect(maps.Keys(plan))), diags)
	if diags.HasError() {
		return
	}
	if err := r.check(ctx, r.mesh, is, old); err != nil {
		diags.AddError("Invalid starling_"+r.name, err.Error())
	}
}

// planFixed replaces the resource, or refuses the plan, if an attribute cannot be updated.
func (r *kind[T]) planFixed(plan, was attributes, resp *resource.ModifyPlanResponse) {
	for name := range plan {
		why, fixed := r.fixed[name]
		switch {
		case !fixed && !slices.Contains(r.ids, name), was[name].IsNull(), plan[name].Equal(was[name]):
		case why == "" && r.irreplaceable != "" && !plan[name].IsKnown():
			resp.Diagnostics.AddAttributeError(path.Root(name), fmt.Sprintf("%s of an existing starling_%s must be known during the plan", name, r.name),
				"Terraform would replace the resource even if the value stays the same. "+r.irreplaceable+" Apply the value's source first, with -target.")
		case why == "":
			resp.RequiresReplace.Append(path.Root(name))
		case plan[name].IsFullyKnown():
			resp.Diagnostics.AddAttributeError(path.Root(name), fmt.Sprintf("%s of a starling_%s cannot be changed", name, r.name), why)
		}
	}
}

// idOf returns the import ID of a resource, if it is known yet.
func (r *kind[T]) idOf(values attributes) (id string, ok bool) {
	parts := make([]string, len(r.ids))
	for i, name := range r.ids {
		if values[name].As(&parts[i]) != nil || parts[i] == "" {
			return "", false
		}
	}
	return strings.Join(parts, "/"), true
}

// sighting says that this run of Terraform has a resource in its state, or plans to create it.
type sighting struct {
	kind, id string
	create   bool
}

const inState, toCreate = false, true

// see records a sighting, and refuses to create an irreplaceable resource that is also in the state.
// Terraform does not tell a provider that a resource is tainted or has a new address, but both look like this.
func (r *kind[T]) see(values attributes, create bool, diags *diag.Diagnostics) {
	id, ok := r.idOf(values)
	if !ok {
		return
	}
	r.mesh.seen.Store(sighting{r.name, id, create}, true)
	if _, both := r.mesh.seen.Load(sighting{r.name, id, !create}); both && r.irreplaceable != "" {
		diags.AddError(fmt.Sprintf("starling_%s %s cannot be replaced", r.name, id),
			r.irreplaceable+" If the resource is tainted, run terraform untaint. If its address has changed, add a moved block.")
	}
}

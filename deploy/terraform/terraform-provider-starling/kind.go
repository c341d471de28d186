package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
	"github.com/hashicorp/terraform-plugin-go/tftypes"
)

// kind describes resources of one kind, with attributes as T has them. Its functions fill in what the mesh says.
type kind[T any] struct {
	name   string
	schema schema.Schema
	// ids are the attributes that name one, as an import does, with a slash between them.
	ids []string
	// fixed are attributes that nobody can change, and why. Where that is "" there is another one then.
	fixed map[string]string

	create func(context.Context, *mesh, *T) error // an *unfinished error says that it is there
	read   func(context.Context, *mesh, *T) error // one for which gone is true says that it is not
	update func(ctx context.Context, m *mesh, is, was *T) error
	remove func(context.Context, *mesh, *T) error
	// replan, if set, adjusts the planned attributes of an existing resource.
	replan func(plan, was map[string]tftypes.Value) error

	mesh *mesh
}

// unfinished is the error of something that was made, and is not as it should be yet.
type unfinished struct{ error }

func (r *kind[T]) Metadata(_ context.Context, _ resource.MetadataRequest, resp *resource.MetadataResponse) {
	resp.TypeName = "starling_" + r.name
}

func (r *kind[T]) Schema(_ context.Context, _ resource.SchemaRequest, resp *resource.SchemaResponse) {
	resp.Schema = r.schema
}

func (r *kind[T]) Configure(_ context.Context, req resource.ConfigureRequest, _ *resource.ConfigureResponse) {
	r.mesh, _ = req.ProviderData.(*mesh)
}

// ModifyPlan keeps what the configuration does not speak of, and says what cannot be changed.
func (r *kind[T]) ModifyPlan(_ context.Context, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	if req.State.Raw.IsNull() || req.Plan.Raw.IsNull() {
		return // it comes, or goes
	}
	var was, plan, config map[string]tftypes.Value
	if err := errors.Join(req.State.Raw.As(&was), req.Plan.Raw.As(&plan), req.Config.Raw.As(&config)); err != nil {
		resp.Diagnostics.AddError("Cannot read the plan", err.Error())
		return
	}
	for name := range plan {
		if !plan[name].IsKnown() && config[name].IsNull() {
			plan[name] = was[name]
		}
		why, fixed := r.fixed[name]
		switch {
		case !fixed && !slices.Contains(r.ids, name), was[name].IsNull(), plan[name].Equal(was[name]):
		case why == "":
			resp.RequiresReplace.Append(path.Root(name))
		case plan[name].IsFullyKnown():
			resp.Diagnostics.AddAttributeError(path.Root(name), fmt.Sprintf("%s of a starling_%s cannot be changed", name, r.name), why)
		}
	}
	if r.replan != nil {
		if err := r.replan(plan, was); err != nil {
			resp.Diagnostics.AddError("Cannot plan starling_"+r.name, err.Error())
			return
		}
	}
	resp.Plan.Raw = tftypes.NewValue(req.Plan.Raw.Type(), plan)
}

func (r *kind[T]) Create(ctx context.Context, req resource.CreateRequest, resp *resource.CreateResponse) {
	raw, err := tftypes.Transform(req.Plan.Raw, func(_ *tftypes.AttributePath, v tftypes.Value) (tftypes.Value, error) {
		if !v.IsKnown() { // the mesh will say
			return tftypes.NewValue(v.Type(), nil), nil
		}
		return v, nil
	})
	var is T
	resp.Diagnostics.Append((&tfsdk.Plan{Raw: raw, Schema: req.Plan.Schema}).Get(ctx, &is)...)
	if err != nil || resp.Diagnostics.HasError() {
		return
	}
	if err = r.create(ctx, r.mesh, &is); err == nil {
		if err = r.read(ctx, r.mesh, &is); err != nil {
			err = &unfinished{err}
		}
	}
	var there *unfinished
	if err == nil || errors.As(err, &there) {
		resp.Diagnostics.Append(resp.State.Set(ctx, is)...)
	}
	if err != nil {
		resp.Diagnostics.AddError("Cannot create starling_"+r.name, err.Error())
	}
}

func (r *kind[T]) Read(ctx context.Context, req resource.ReadRequest, resp *resource.ReadResponse) {
	var is T
	resp.Diagnostics.Append(req.State.Get(ctx, &is)...)
	if resp.Diagnostics.HasError() {
		return
	}
	switch err := r.read(ctx, r.mesh, &is); {
	case gone(err):
		resp.State.RemoveResource(ctx)
	case err != nil:
		resp.Diagnostics.AddError("Cannot read starling_"+r.name, err.Error())
	default:
		resp.Diagnostics.Append(resp.State.Set(ctx, is)...)
	}
}

func (r *kind[T]) Update(ctx context.Context, req resource.UpdateRequest, resp *resource.UpdateResponse) {
	var is, was T
	resp.Diagnostics.Append(req.Plan.Get(ctx, &is)...)
	resp.Diagnostics.Append(req.State.Get(ctx, &was)...)
	if resp.Diagnostics.HasError() {
		return
	}
	var err error
	if r.update != nil {
		err = r.update(ctx, r.mesh, &is, &was)
	}
	if err == nil {
		err = r.read(ctx, r.mesh, &is)
	}
	if err != nil {
		resp.Diagnostics.AddError("Cannot update starling_"+r.name, err.Error())
		return
	}
	resp.Diagnostics.Append(resp.State.Set(ctx, is)...)
}

func (r *kind[T]) Delete(ctx context.Context, req resource.DeleteRequest, resp *resource.DeleteResponse) {
	var is T
	resp.Diagnostics.Append(req.State.Get(ctx, &is)...)
	if resp.Diagnostics.HasError() {
		return
	}
	if err := r.remove(ctx, r.mesh, &is); err != nil && !gone(err) {
		resp.Diagnostics.AddError("Cannot delete starling_"+r.name, err.Error())
	}
}

func (r *kind[T]) ImportState(ctx context.Context, req resource.ImportStateRequest, resp *resource.ImportStateResponse) {
	parts := strings.SplitN(req.ID, "/", len(r.ids))
	if len(parts) < len(r.ids) || slices.Contains(parts, "") {
		resp.Diagnostics.AddError("Invalid import ID for starling_"+r.name, fmt.Sprintf("Expected %s, got %q.", r.id(), req.ID))
		return
	}
	for i, name := range r.ids {
		resp.Diagnostics.Append(resp.State.SetAttribute(ctx, path.Root(name), parts[i])...)
	}
}

// id is what the IDs of imports look like.
func (r *kind[T]) id() string { return strings.ToUpper(strings.Join(r.ids, "/")) }

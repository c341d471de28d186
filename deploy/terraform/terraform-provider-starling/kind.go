package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
)

// kind describes resources of one kind, with attributes as T has them. Its functions fill in what the mesh says.
type kind[T any] struct {
	name   string
	schema schema.Schema // without managedAttribute
	// ids are the attributes that name one, as an import does, with a slash between them.
	ids []string
	// fixed are attributes that nobody can change, and why. Where that is "" there is another one then.
	fixed map[string]string
	// defaults are the values to which settings return. The cluster chooses those that are not listed.
	defaults map[string]attr.Value
	// kept are settings that keep their value when they are removed, because a reset would lift a protection.
	kept []string
	// patch says that update and remove leave null settings unchanged, so they get only those that Terraform manages.
	patch bool

	create func(context.Context, *mesh, *T) error // an *unfinished error says that it is there
	read   func(context.Context, *mesh, *T) error // one for which gone is true says that it is not
	// update records in was the steps that succeeded before an error.
	update func(ctx context.Context, m *mesh, is, was *T) error
	remove func(context.Context, *mesh, *T) error
	// replan, if set, adjusts the planned attributes of an existing resource.
	replan func(plan, was attributes) error
	// warn, if set, reports what a change or removal leaves behind in the cluster.
	warn func(plan, was attributes, diags *diag.Diagnostics)
	// check, if set, validates a planned change before Terraform applies anything. was is nil for a new resource.
	check func(ctx context.Context, m *mesh, is, was *T) error
	// irreplaceable, if set, says why a resource cannot be destroyed and created again under its ID.
	irreplaceable string

	mesh *mesh
}

// applyTimeout limits the creation or update of one resource.
const applyTimeout = 20 * time.Minute

// unfinished is the error of something that was made, and is not as it should be yet.
type unfinished struct{ error }

func (r *kind[T]) Metadata(_ context.Context, _ resource.MetadataRequest, resp *resource.MetadataResponse) {
	resp.TypeName = "starling_" + r.name
}

func (r *kind[T]) Schema(_ context.Context, _ resource.SchemaRequest, resp *resource.SchemaResponse) {
	resp.Schema = r.schema
	if len(r.settings()) > 0 {
		resp.Schema.Attributes = maps.Clone(r.schema.Attributes)
		resp.Schema.Attributes[managedAttribute] = managedSchema
	}
}

func (r *kind[T]) Configure(_ context.Context, req resource.ConfigureRequest, _ *resource.ConfigureResponse) {
	r.mesh, _ = req.ProviderData.(*mesh)
}

// decode returns attributes as a T, without managedAttribute.
func (r *kind[T]) decode(ctx context.Context, values attributes, diags *diag.Diagnostics) *T {
	own := maps.Clone(values)
	delete(own, managedAttribute)
	is := new(T)
	diags.Append(tfsdk.Plan{Schema: r.schema, Raw: own.object(r.schema.Type().TerraformType(ctx))}.Get(ctx, is)...)
	return is
}

// save writes a T to the state. The attributes in kept take precedence.
func (r *kind[T]) save(ctx context.Context, state *tfsdk.State, is *T, kept attributes, diags *diag.Diagnostics) {
	own := tfsdk.State{Schema: r.schema}
	if diags.Append(own.Set(ctx, is)...); own.Raw.IsNull() {
		return
	}
	values := attributesOf(own.Raw, diags)
	maps.Copy(values, kept)
	state.Raw = values.object(state.Schema.Type().TerraformType(ctx))
}

// uninterrupted lets a change finish after Ctrl-C. Otherwise the cluster could have a resource that
// the state lacks, and the next apply would fail.
func uninterrupted(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), applyTimeout)
}

func (r *kind[T]) Create(ctx context.Context, req resource.CreateRequest, resp *resource.CreateResponse) {
	ctx, cancel := uninterrupted(ctx)
	defer cancel()
	plan := attributesOf(req.Plan.Raw, &resp.Diagnostics)
	is := r.decode(ctx, plan.withoutUnknown(slices.Collect(maps.Keys(plan))), &resp.Diagnostics)
	if resp.Diagnostics.HasError() {
		return
	}
	err := r.create(ctx, r.mesh, is)
	// If the read fails or differs from the plan, Terraform marks the resource for replacement.
	if err == nil && r.irreplaceable == "" {
		if err = r.read(ctx, r.mesh, is); err != nil {
			err = &unfinished{err}
		}
	}
	var there *unfinished
	if err == nil || errors.As(err, &there) {
		r.save(ctx, &resp.State, is, plan.only(managedAttribute), &resp.Diagnostics)
	}
	if err != nil {
		resp.Diagnostics.AddError("Cannot create starling_"+r.name, err.Error())
	}
}

func (r *kind[T]) Read(ctx context.Context, req resource.ReadRequest, resp *resource.ReadResponse) {
	state := attributesOf(req.State.Raw, &resp.Diagnostics)
	is := r.decode(ctx, state, &resp.Diagnostics)
	if resp.Diagnostics.HasError() {
		return
	}
	switch err := r.read(ctx, r.mesh, is); {
	case gone(err):
		resp.State.RemoveResource(ctx)
	case err != nil:
		resp.Diagnostics.AddError("Cannot read starling_"+r.name, err.Error())
	default:
		r.see(state, inState, &resp.Diagnostics)
		r.save(ctx, &resp.State, is, state.only(managedAttribute), &resp.Diagnostics)
	}
}

func (r *kind[T]) Update(ctx context.Context, req resource.UpdateRequest, resp *resource.UpdateResponse) {
	ctx, cancel := uninterrupted(ctx)
	defer cancel()
	plan, state := attributesOf(req.Plan.Raw, &resp.Diagnostics), attributesOf(req.State.Raw, &resp.Diagnostics)
	if !plan.differs(state) {
		resp.State.Raw = req.Plan.Raw
		return
	}
	// Others may have changed the unmanaged settings since the plan. The next refresh shows that.
	unmanaged := r.unmanaged(plan, state, attributesOf(req.Config.Raw, &resp.Diagnostics))
	change := plan.withoutUnknown(r.settings())
	if r.patch {
		change = change.without(unmanaged)
	}
	is, was := r.decode(ctx, change, &resp.Diagnostics), r.decode(ctx, state, &resp.Diagnostics)
	if resp.Diagnostics.HasError() {
		return
	}
	var err error
	if r.update != nil {
		err = r.update(ctx, r.mesh, is, was)
	}
	if err == nil {
		err = r.read(ctx, r.mesh, is)
	}
	if err != nil {
		r.save(ctx, &resp.State, was, state.only(managedAttribute), &resp.Diagnostics)
		resp.Diagnostics.AddError("Cannot update starling_"+r.name, err.Error())
		return
	}
	r.save(ctx, &resp.State, is, plan.only(append(unmanaged, managedAttribute)...), &resp.Diagnostics)
}

func (r *kind[T]) Delete(ctx context.Context, req resource.DeleteRequest, resp *resource.DeleteResponse) {
	state := attributesOf(req.State.Raw, &resp.Diagnostics)
	if r.patch {
		state = state.without(slices.DeleteFunc(r.settings(), state.manages))
	}
	is := r.decode(ctx, state, &resp.Diagnostics)
	if resp.Diagnostics.HasError() {
		return
	}
	if err := r.remove(ctx, r.mesh, is); err != nil && !gone(err) {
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
	if len(r.settings()) > 0 {
		resp.Diagnostics.Append(resp.State.SetAttribute(ctx, path.Root(managedAttribute), []string{})...)
	}
}

// id is what the IDs of imports look like.
func (r *kind[T]) id() string { return strings.ToUpper(strings.Join(r.ids, "/")) }

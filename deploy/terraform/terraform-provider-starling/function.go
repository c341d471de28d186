package main

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/types"
	"github.com/hashicorp/terraform-plugin-go/tftypes"
)

// The API's limits for a function's file, and for one chunk of its upload.
const (
	maxFunctionBytes = 8 << 20
	chunkBytes       = 128 << 10
)

type function struct {
	App             string            `tfsdk:"app"`
	Name            string            `tfsdk:"name"`
	File            *string           `tfsdk:"file"` // null after an import
	Hosts           []string          `tfsdk:"hosts"`
	Rooms           []string          `tfsdk:"rooms"`
	FailClosed      *bool             `tfsdk:"fail_closed"`
	FailOpen        *bool             `tfsdk:"fail_open"`
	FailOpenAtSites *bool             `tfsdk:"fail_open_at_sites"`
	Secrets         map[string]string `tfsdk:"secrets"`
	SourceSHA256    types.String      `tfsdk:"source_sha256"`
	Version         types.Int64       `tfsdk:"version"`
}

// deployedFunction is the API's Function.
type deployedFunction struct {
	Version               int64
	SourceSHA256          string
	Hosts, Rooms, Secrets []string
	FailClosed            *bool
	FailOpen              *bool
	FailOpenAtSites       *bool
}

func newFunction() resource.Resource {
	failure := func(description string) schema.Attribute {
		return schema.BoolAttribute{Optional: true, MarkdownDescription: description}
	}
	return &kind[function]{
		name: "function", ids: []string{"app", "name"},
		schema: schema.Schema{
			MarkdownDescription: "A function: code that the cluster runs for an app. If the cluster refuses a new file, the previous version keeps running.",
			Attributes: map[string]schema.Attribute{
				"app":                required("The app that the function belongs to."),
				"name":               required("Unique in the app."),
				"file":               required("The path of a JavaScript or TypeScript file without imports, of a bundle, or of a WASI module. Up to 8 MiB."),
				"hosts":              optionalSet("What `fetch` may call: `HOST`, `HOST:PORT` or `*.DOMAIN`."),
				"rooms":              optionalSet("Prefixes of the names of the rooms that trigger the function, or `*` for all. Defaults to all rooms, but is required if the function receives HTTP requests."),
				"fail_closed":        failure("Refuses a send if `beforeSend` fails, also at sites."),
				"fail_open":          failure("Allows a send if `beforeSend` fails. By default it is refused."),
				"fail_open_at_sites": failure("Like `fail_open`, but only at sites."),
				"secrets": schema.MapAttribute{
					Optional: true, Sensitive: true, ElementType: types.StringType,
					MarkdownDescription: "All secrets of the function, by name. Omit it to manage them elsewhere. The cluster never returns values, so Terraform notices added and deleted secrets, but not changed ones.",
				},
				"source_sha256": told("The SHA-256 of the active version's file."),
				"version":       schema.Int64Attribute{Computed: true, MarkdownDescription: "The number of the active version."},
			},
		},
		create: createFunction, read: readFunction, update: deployFunction, replan: replanFunction,
		remove: func(ctx context.Context, m *mesh, is *function) error {
			return m.call(ctx, "FunctionService/DeleteFunction", fields{"app": is.App, "name": is.Name}, &struct{}{})
		},
	}
}

func readCode(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	code, err := io.ReadAll(io.LimitReader(f, maxFunctionBytes+1))
	switch {
	case err != nil:
		return nil, err
	case len(code) == 0:
		return nil, fmt.Errorf("%s is empty", path)
	case len(code) > maxFunctionBytes:
		return nil, fmt.Errorf("%s is larger than %d MiB, the limit of a function", path, maxFunctionBytes>>20)
	}
	return code, nil
}

// replanFunction plans the hash of the file, so that both an edit and another deployment are changes.
func replanFunction(plan, was attributes) error {
	var hash any = tftypes.UnknownValue
	if plan["file"].IsKnown() {
		var path string
		if err := plan["file"].As(&path); err != nil {
			return err
		}
		code, err := readCode(path)
		if err != nil {
			return err
		}
		hash = fmt.Sprintf("%x", sha256.Sum256(code))
	}
	plan["source_sha256"] = tftypes.NewValue(tftypes.String, hash)
	if plan.differs(was) {
		plan["version"] = tftypes.NewValue(tftypes.Number, tftypes.UnknownValue)
	}
	return nil
}

func createFunction(ctx context.Context, m *mesh, f *function) error {
	if err := refuseExisting(readFunction(ctx, m, &function{App: f.App, Name: f.Name}), f.App, "a function", f.Name); err != nil {
		return err
	}
	return deployFunction(ctx, m, f, new(function))
}

func deployFunction(ctx context.Context, m *mesh, f, was *function) error {
	code, err := readCode(*f.File)
	if err != nil {
		return err
	}
	var upload struct{ UploadID string }
	for offset := 0; offset < len(code); offset += chunkBytes {
		chunk := fields{"app": f.App, "uploadId": upload.UploadID, "size": len(code), "offset": offset, "data": code[offset:min(len(code), offset+chunkBytes)]}
		if err := m.call(ctx, "FunctionService/UploadFunction", chunk, &upload); err != nil {
			return err
		}
	}
	var secrets []fields
	for _, name := range slices.Sorted(maps.Keys(f.Secrets)) {
		secrets = append(secrets, fields{"name": name, "value": f.Secrets[name]})
	}
	request := fields{
		"app": f.App, "name": f.Name, "filename": filepath.Base(*f.File), "uploadId": upload.UploadID,
		"hosts": f.Hosts, "rooms": f.Rooms, "failClosed": f.FailClosed, "secrets": secrets,
		"failOpen": f.FailOpen, "failOpenAtSites": f.FailOpenAtSites,
	}
	var result struct{ Function *deployedFunction }
	for result.Function == nil { // each call waits for a few seconds
		if err := m.call(ctx, "FunctionService/DeployFunction", request, &result); err != nil {
			return err
		}
	}
	for _, name := range result.Function.Secrets {
		_, wanted := f.Secrets[name]
		if _, managed := was.Secrets[name]; !wanted && (managed || f.Secrets != nil) {
			if err := m.call(ctx, "FunctionService/DeleteFunctionSecret", fields{"app": f.App, "name": f.Name, "secret": name}, &struct{}{}); err != nil {
				return err
			}
		}
	}
	return nil
}

// readFunction replaces the state with the cluster's function. Where both mean the same, it keeps
// the state's form, so that the plan stays empty.
func readFunction(ctx context.Context, m *mesh, f *function) error {
	var d deployedFunction
	if err := m.call(ctx, "FunctionService/GetFunction", fields{"app": f.App, "name": f.Name}, &d); err != nil {
		return err
	}
	f.SourceSHA256, f.Version, f.FailClosed = types.StringValue(d.SourceSHA256), types.Int64Value(d.Version), optionalValue(f.FailClosed, d.FailClosed, false)
	f.FailOpen = optionalValue(f.FailOpen, d.FailOpen, false)
	f.FailOpenAtSites = optionalValue(f.FailOpenAtSites, d.FailOpenAtSites, false)
	var hosts []string
	for _, host := range f.Hosts {
		hosts = append(hosts, strings.ToLower(host))
	}
	if slices.Sort(hosts); !slices.Equal(slices.Compact(hosts), d.Hosts) {
		f.Hosts = d.Hosts
	}
	if len(f.Rooms)+len(d.Rooms) > 0 {
		f.Rooms = d.Rooms
	}
	if f.Secrets != nil {
		secrets := map[string]string{}
		for _, name := range d.Secrets {
			secrets[name] = f.Secrets[name]
		}
		f.Secrets = secrets
	}
	return nil
}

package admin

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/starling-im/starling/wire"
)

// The limits of functions that clients need.
const (
	// MaxFunctionBytes limits the file of a deployment.
	MaxFunctionBytes = 8 << 20
	// FunctionChunkBytes is the size of upload chunk that fits a request of the HTTP API,
	// and a frame of an operator.
	FunctionChunkBytes = 128 << 10
	// MaxFunctionInput limits the JSON input of a call, and its output.
	MaxFunctionInput = 32 << 10
)

// AllFunctionRooms is the entry of FunctionSpec.Rooms that covers every room. It needs feature level 8.
const AllFunctionRooms = "*"

// The kinds of a Function.
const (
	FunctionJavaScript = "js"
	FunctionWasm       = "wasm"
)

// The exports that choose a function's triggers.
const (
	ExportBeforeSend = "beforeSend"
	ExportOnMessage  = "onMessage"
	ExportOnEvent    = "onEvent"
	ExportOnSchedule = "onSchedule"
	ExportOnCall     = "onCall"
	ExportOnTool     = "onTool"
	// ExportFetch handles HTTP requests. In JavaScript it is a method of the default export.
	ExportFetch = "fetch"
)

// Function describes the active version of a function. It contains no code and no secret values.
type Function struct {
	Name string `json:"name"`
	// Version counts deployments from 1. A rollback makes an earlier number active again.
	Version uint32 `json:"version"`
	Kind    string `json:"kind"` // FunctionJavaScript or FunctionWasm
	// Hash is the SHA-256 of the built code in hex, and Bytes its size.
	Hash  string `json:"hash"`
	Bytes int    `json:"bytes"`
	// Filename and SourceHash are the name and the SHA-256 of the file that was deployed.
	Filename   string `json:"filename"`
	SourceHash string `json:"source_hash"`
	// Exports lists the triggers, such as ExportOnMessage.
	Exports   []string           `json:"exports"`
	Schedules []FunctionSchedule `json:"schedules,omitempty"`
	Tool      *FunctionTool      `json:"tool,omitempty"` // set if Exports has ExportOnTool
	// Hosts, Rooms and the Fail fields are those of FunctionSpec.
	Hosts           []string `json:"hosts,omitempty"`
	Rooms           []string `json:"rooms,omitempty"`
	FailClosed      bool     `json:"fail_closed,omitzero"`
	FailOpen        bool     `json:"fail_open,omitzero"`
	FailOpenAtSites bool     `json:"fail_open_at_sites,omitzero"`
	// SecretNames lists the secrets, which belong to the function and not to a version.
	SecretNames []string `json:"secrets,omitempty"`
	// Created is the time of the first deployment, and Deployed when this version last became active.
	Created  time.Time `json:"created"`
	Deployed time.Time `json:"deployed"`
}

// Has reports whether the function has an export.
func (f *Function) Has(export string) bool { return slices.Contains(f.Exports, export) }

// FunctionSchedule says when, and for which room, onSchedule runs.
type FunctionSchedule struct {
	Cron     string `json:"cron"`
	Timezone string `json:"timezone,omitempty"` // an IANA name; "" = UTC
	Room     string `json:"room"`
}

// FunctionTool describes onTool to a bot's model.
type FunctionTool struct {
	Description string `json:"description"`
	// Parameters is the JSON Schema of the arguments, an object.
	Parameters json.RawMessage `json:"parameters,omitempty"`
	// ReadOnly tools run without the asker's approval.
	ReadOnly bool `json:"read_only,omitzero"`
}

// FunctionVersion describes a version that a rollback can activate.
type FunctionVersion struct {
	Version    uint32    `json:"version"`
	Filename   string    `json:"filename"`
	SourceHash string    `json:"source_hash"`
	Bytes      int       `json:"bytes"`
	Deployed   time.Time `json:"deployed"`
	// RolledBack means that a rollback went back from or past this version since it was last active.
	// It is recorded from feature level 3.
	RolledBack bool `json:"rolled_back,omitzero"`
}

// FunctionInfo is a function with its retained versions, newest first.
type FunctionInfo struct {
	Function
	Versions []FunctionVersion `json:"versions"`
}

// LastLive returns the newest version before the active one that was not rolled back, or not_found.
func (f *FunctionInfo) LastLive() (uint32, error) {
	for i, v := range f.Versions {
		// A rollback that was not recorded shows as an older version that became active later.
		replaced := slices.ContainsFunc(f.Versions[i+1:], func(older FunctionVersion) bool { return older.Deployed.After(v.Deployed) })
		if v.Version < f.Version && !v.RolledBack && !replaced {
			return v.Version, nil
		}
	}
	return 0, wire.Errorf(wire.CodeNotFound, "function %q retains no version before %d that was not rolled back", f.Name, f.Version)
}

// FunctionsArgs are the arguments of Functions.
type FunctionsArgs struct {
	App   string `arg:"app"`
	After string `arg:"optional"` // the last function of the previous page
}

// FunctionPage is the result of Functions.
type FunctionPage struct {
	Functions []FunctionInfo `json:"functions"`
	More      bool           `json:"more,omitzero"`
}

// FunctionArgs name one function.
type FunctionArgs struct {
	App  string `arg:"app"`
	Name string
}

// UploadFunctionArgs are the arguments of UploadFunction.
type UploadFunctionArgs struct {
	App   string        `arg:"app"`
	Chunk FunctionChunk `arg:"json"`
}

// FunctionChunk is a part of a file. Send the chunks in order; repeating one is safe.
type FunctionChunk struct {
	// Upload is "" for the first chunk, and then the ID that its answer gave.
	Upload string `json:"upload,omitempty"`
	// Size is that of the whole file. Only the first chunk needs it.
	Size   int    `json:"size,omitzero"`
	Offset int    `json:"offset"`
	Data   []byte `json:"data"`
}

// FunctionUpload is the result of UploadFunction.
type FunctionUpload struct {
	ID       string `json:"id"`
	Received int    `json:"received"` // bytes
}

// FunctionSpec is what a deployment sets. Give either Source or Upload.
type FunctionSpec struct {
	// Filename appears in errors. Its extension tells TypeScript from JavaScript.
	Filename string `json:"filename"`
	// Source is one JavaScript or TypeScript file without imports, or a WASI module.
	Source []byte `json:"source,omitempty"`
	// Upload is the ID of a complete upload of such a file.
	Upload string `json:"upload,omitempty"`
	// Hosts lists what fetch may call, in lower case: HOST, HOST:PORT or *.DOMAIN.
	Hosts []string `json:"hosts,omitempty"`
	// Rooms lists prefixes of the names of the rooms that trigger the function; none = all.
	// A function that exports fetch needs at least one, or AllFunctionRooms.
	Rooms []string `json:"rooms,omitempty"`
	// A send is refused if beforeSend fails. FailClosed says that this also holds at sites. FailOpen
	// allows the send on every node, and FailOpenAtSites at sites; both need feature level 8.
	FailClosed      bool `json:"fail_closed,omitzero"`
	FailOpen        bool `json:"fail_open,omitzero"`
	FailOpenAtSites bool `json:"fail_open_at_sites,omitzero"`
	// Secrets are added or replaced together with the code. Other secrets remain.
	Secrets map[string]string `json:"secrets,omitempty"`
}

// DeployFunctionArgs are the arguments of DeployFunction.
type DeployFunctionArgs struct {
	App  string `arg:"app"`
	Name string
	Spec FunctionSpec `arg:"json"`
}

// FunctionDeployment is the result of DeployFunction.
type FunctionDeployment struct {
	// Running means that the deployment continues: repeat the same call to wait for it.
	Running bool `json:"running,omitzero"`
	// Unchanged means that this code, these settings and these secrets were already active.
	Unchanged bool         `json:"unchanged,omitzero"`
	Function  FunctionInfo `json:"function,omitzero"`
	Warnings  []string     `json:"warnings,omitempty"`
}

// RollbackFunctionArgs are the arguments of RollbackFunction.
type RollbackFunctionArgs struct {
	App  string `arg:"app"`
	Name string
	// Version is the one to activate. 0 selects the one before the active version,
	// so only a call with a number is safe to repeat.
	Version uint32 `arg:"optional"`
	// Widen allows a version that has permissions which the active one lacks.
	Widen bool `arg:"flag=widen"`
}

// PutFunctionSecretArgs are the arguments of PutFunctionSecret.
type PutFunctionSecretArgs struct {
	App    string `arg:"app"`
	Name   string
	Secret string // its name
	Value  string
}

// DeleteFunctionSecretArgs are the arguments of DeleteFunctionSecret.
type DeleteFunctionSecretArgs struct {
	App    string `arg:"app"`
	Name   string
	Secret string
}

// The operations that manage functions. A change returns once all reachable nodes have it.
var (
	// Functions returns one page of an app's functions, ordered by name.
	Functions = Define[FunctionsArgs, FunctionPage](Spec{Name: "functions", Permission: AppRead})
	// ShowFunction describes a function.
	ShowFunction = Define[FunctionArgs, FunctionInfo](Spec{Name: "functions.show", Permission: AppRead})
	// UploadFunction receives a chunk of a file that is too large for one request. Any node accepts each chunk.
	UploadFunction = Define[UploadFunctionArgs, FunctionUpload](Spec{Name: "functions.upload", Permission: AppManage, Audit: AuditFirstArg})
	// DeployFunction builds and checks a file, and makes it the active version. See Deploy.
	DeployFunction = Define[DeployFunctionArgs, FunctionDeployment](Spec{Name: "functions.deploy", Permission: AppManage, Audit: AuditLeadingArgs, Throttled: true})
	// RollbackFunction activates the code and settings of a retained version.
	RollbackFunction = Define[RollbackFunctionArgs, FunctionInfo](Spec{Name: "functions.rollback", Permission: AppManage, Audit: AuditLeadingArgs, Throttled: true})
	// DeleteFunction deletes a function with its versions and secrets, and describes it.
	DeleteFunction = Define[FunctionArgs, FunctionInfo](Spec{Name: "functions.delete", Permission: AppManage, Audit: AuditLeadingArgs, Throttled: true})
	// PutFunctionSecret adds or replaces a secret of a deployed function.
	PutFunctionSecret = Define[PutFunctionSecretArgs, FunctionInfo](Spec{Name: "functions.secrets.put", Permission: AppManage, Audit: AuditLeadingArgs, Throttled: true})
	// DeleteFunctionSecret deletes a secret if the function has it.
	DeleteFunctionSecret = Define[DeleteFunctionSecretArgs, FunctionInfo](Spec{Name: "functions.secrets.delete", Permission: AppManage, Audit: AuditLeadingArgs, Throttled: true})
)

// AllFunctions returns all pages of an app's functions.
func AllFunctions(ctx context.Context, c Caller, app string) ([]FunctionInfo, error) {
	all, args := []FunctionInfo{}, FunctionsArgs{App: app}
	for {
		page, err := Functions.Call(ctx, c, args)
		if err != nil {
			return nil, err
		}
		if all = append(all, page.Functions...); !page.More || len(page.Functions) == 0 {
			return all, nil
		}
		args.After = all[len(all)-1].Name
	}
}

// smallChunkBytes fits a frame of wire.ClientFrame bytes after base64.
const smallChunkBytes = 32 << 10

// Deploy deploys args.Spec.Source, of any permitted size, and waits for the result.
func Deploy(ctx context.Context, c Caller, args DeployFunctionArgs) (FunctionDeployment, error) {
	if source := args.Spec.Source; len(source) > smallChunkBytes/2 {
		id, err := upload(ctx, c, args.App, source)
		if err != nil {
			return FunctionDeployment{}, err
		}
		args.Spec.Source, args.Spec.Upload = nil, id
	}
	for {
		if result, err := DeployFunction.Call(ctx, c, args); err != nil || !result.Running {
			return result, err
		}
	}
}

func upload(ctx context.Context, c Caller, app string, file []byte) (id string, err error) {
	for offset, size := 0, smallChunkBytes; offset < len(file); {
		chunk := FunctionChunk{Upload: id, Size: len(file), Offset: offset, Data: file[offset:min(len(file), offset+size)]}
		result, err := UploadFunction.Call(ctx, c, UploadFunctionArgs{App: app, Chunk: chunk})
		switch {
		case wire.Code(err) == wire.CodeTooLarge && size > smallChunkBytes:
			size = smallChunkBytes // the session does not allow large frames
			continue
		case err != nil:
			return "", err
		case offset == 0:
			size = FunctionChunkBytes
		}
		id, offset = result.ID, offset+len(chunk.Data)
	}
	return id, nil
}

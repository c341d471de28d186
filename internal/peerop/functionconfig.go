package peerop

import "github.com/starling-im/starling/api/admin"

// FunctionCode locates the built code of a function in its app's store.
type FunctionCode struct {
	Value string `json:"value"` // its name in the store
	Kind  string `json:"kind"`
	Hash  string `json:"hash"`
	Bytes int    `json:"bytes"` // before compression
}

// WarmFunctionArgs are the arguments of WarmFunction.
type WarmFunctionArgs struct {
	App      string
	Function string
	Code     FunctionCode `arg:"json"`
}

// FunctionsChangedArgs are the arguments of FunctionsChanged.
type FunctionsChangedArgs struct{ App string }

var (
	// UploadFunction and DeployFunction are forwarded to the node that holds the upload.
	UploadFunction = define[admin.UploadFunctionArgs, admin.FunctionUpload]("functions.upload.here")
	DeployFunction = define[admin.DeployFunctionArgs, admin.FunctionDeployment]("functions.deploy.here")
	// WarmFunction starts to compile code, and returns the receiving node's name if that is still in progress.
	WarmFunction = define[WarmFunctionArgs, []string]("functions.warm.here")
	// FunctionsChanged returns the receiving node's name once it has the current functions of an app.
	FunctionsChanged = define[FunctionsChangedArgs, []string]("functions.changed.here")
)

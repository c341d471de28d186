// Package apiv1 is the API for backends as its .proto files define it: messages, clients
// and handlers, which are generated. Package api carries it out.
package apiv1

import _ "embed"

// OpenAPI is the document that describes the API as it is in JSON.
//
//go:embed openapi.json
var OpenAPI []byte

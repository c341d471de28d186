package peerop

import (
	"encoding/json"

	"github.com/starling-im/starling/api/admin"
)

// SignArgs are the arguments of Sign.
type SignArgs struct {
	CSR string // base64
}

// SignsArgs are the arguments of Signs.
type SignsArgs struct {
	Region string
}

// EnrollArgs are the arguments of Enroll.
type EnrollArgs struct {
	Request admin.Enrollment `arg:"json"`
}

var (
	// Sign asks a signer to renew the caller's certificate. It returns the PEM chain.
	Sign = define[SignArgs, []byte]("sign.here")
	// Signs asks a node whether it holds the certificate authority of a region.
	Signs = define[SignsArgs, bool]("signs.here")
	// Enroll forwards an enrollment request to a signer. The result is an encoded
	// admin.Enrolled. The caller relays it unchanged, so that fields which only a
	// newer signer knows reach the new node.
	Enroll = define[EnrollArgs, json.RawMessage]("enroll.here")
)

// Package adminsocket declares what a node and the commands on its machine share about the admin
// socket. It is apart from the server so that commands need not import the engine.
package adminsocket

import (
	"time"

	"github.com/starling-im/starling/directory"
)

// File is the name of the socket in a node's data folder through which commands
// on the same machine reach it. Access to it grants full control of the cluster.
const File = "admin.sock"

// MaxCPUProfile is the longest duration of GET /v1/debug/cpu.
const MaxCPUProfile = 2 * time.Minute

// Local is the response to GET /v1/local on the admin socket: the cluster's addresses,
// the authority to trust, and the keys with which to sign tokens.
type Local struct {
	Cluster    string           `json:"cluster"`
	Node       string           `json:"node"`
	ServerName string           `json:"server_name"`
	CA         string           `json:"ca"` // PEM
	Nodes      []directory.Node `json:"nodes"`
	Apps       []directory.App  `json:"apps"`
	// ClientAddr is the host:port that this node advertises to clients.
	ClientAddr string `json:"client_addr,omitempty"`
	// Listen is the host:port that this node is bound to. It can differ from its address in Nodes.
	Listen string `json:"listen,omitempty"`
}

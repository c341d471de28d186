package admin

import "encoding/json"

// TokenInfo describes a join token.
type TokenInfo struct {
	// Token is the secret text. Only the result of CreateJoinToken has it.
	Token   string `json:"token,omitempty"`
	ID      string `json:"id"`
	Region  string `json:"region"`
	Signer  bool   `json:"signer,omitzero"`
	Many    bool   `json:"many,omitzero"`
	Expires int64  `json:"expires"` // Unix ms
	// Node is the node that last joined with the token.
	Node string `json:"node,omitempty"`
}

// CreateJoinTokenArgs are the arguments of CreateJoinToken.
type CreateJoinTokenArgs struct {
	ID     string // idempotency id
	Region string
	// Seconds is the token's lifetime: at most a week, or five years if Many is set.
	Seconds int64
	// Signer gives the joining node the region's certificate authority.
	Signer bool `arg:"flag=signer"`
	// Many lets any number of nodes join with the token.
	Many bool `arg:"flag=many"`
}

// DeleteJoinTokenArgs are the arguments of DeleteJoinToken.
type DeleteJoinTokenArgs struct {
	ID    string // idempotency id
	Token string // TokenInfo.ID
}

// NodeArgs name a node.
type NodeArgs struct {
	Node string
}

// ChangeNodeArgs name a node whose directory entry an operation changes.
type ChangeNodeArgs struct {
	ID   string // idempotency id
	Node string
}

// NodeInfo describes a registered node.
type NodeInfo struct {
	MemberInfo
	Key     string   `json:"key,omitempty"` // public key: PKIX, base64
	Signer  bool     `json:"signer"`
	Revoked bool     `json:"revoked"`
	Voter   []uint32 `json:"voter"` // groups in which the node votes
	Learner []uint32 `json:"learner,omitempty"`
	// Stranded lists the groups of a revoked node that have no quorum without it.
	Stranded []uint32 `json:"stranded,omitempty"`
	// Here is the node's own report, or nil if it does not answer.
	Here *NodeHere `json:"here,omitempty"`
}

// KeysInfo is the state of gossip key rotation.
type KeysInfo struct {
	// Version increases by three with each rotation: the new key is distributed,
	// then used, and then the old key is removed.
	Version uint64 `json:"version"`
	// Rotating reports that a rotation has started and is not finished.
	Rotating bool `json:"rotating"`
	// Waiting lists the live members that have not yet received this version.
	Waiting []string `json:"waiting"`
}

// StepGossipKeysArgs are the arguments of StepGossipKeys.
type StepGossipKeysArgs struct {
	// Version is the KeysInfo.Version that the caller last saw.
	Version uint64
}

var (
	// JoinTokens lists the join tokens, without their secrets.
	JoinTokens = Define[NoArgs, []TokenInfo](Spec{Name: "join.tokens", Permission: OperatorRead})
	// CreateJoinToken creates a join token and returns its secret.
	CreateJoinToken = Define[CreateJoinTokenArgs, TokenInfo](Spec{Name: "join.tokens.create", Permission: OperatorManage, Audit: AuditLeadingArgs})
	// DeleteJoinToken deletes a join token and lists the remaining ones.
	DeleteJoinToken = Define[DeleteJoinTokenArgs, []TokenInfo](Spec{Name: "join.tokens.delete", Permission: OperatorManage, Audit: AuditLeadingArgs})
	// ShowNode describes a node.
	ShowNode = Define[NodeArgs, NodeInfo](Spec{Name: "node.show", Permission: OperatorRead})
	// RevokeNode revokes a node's certificate.
	RevokeNode = Define[ChangeNodeArgs, NodeInfo](Spec{Name: "node.revoke", Permission: OperatorManage, Audit: AuditLeadingArgs})
	// GossipKeys reports the state of gossip key rotation.
	GossipKeys = Define[NoArgs, KeysInfo](Spec{Name: "keys", Permission: OperatorRead})
	// StepGossipKeys advances a rotation by one step, provided that the given version
	// is current and all live members have it. Otherwise it only reports the state.
	StepGossipKeys = Define[StepGossipKeysArgs, KeysInfo](Spec{Name: "keys.step", Permission: OperatorManage, Audit: AuditLeadingArgs})
)

// Enrollment is a machine's request to join the cluster as a node.
type Enrollment struct {
	V      int    `json:"v"`
	Token  string `json:"token"`
	CSR    []byte `json:"csr"`  // see identity.SigningRequest
	Node   string `json:"node"` // if empty, the signer chooses the id
	Region string `json:"region"`
	// Addr is where other nodes will reach the new one. An unspecified host stands
	// for the host that the request came from.
	Addr string `json:"addr"`
	From string `json:"from,omitempty"` // set by the node that received the request
	// Renew means that the machine is already Node and its certificate has expired.
	// The key of the CSR proves its identity, so it needs no token.
	Renew bool `json:"renew,omitempty"`
}

// Enrolled is the response to an Enrollment: everything a node needs to start.
type Enrolled struct {
	Code    string `json:"code,omitempty"` // set on refusal; the fields after Message are then empty
	Message string `json:"message,omitempty"`

	Cluster   string   `json:"cluster"`
	Node      string   `json:"node"`
	Region    string   `json:"region"`
	Addr      string   `json:"addr"`
	Root      string   `json:"root"`  // PEM
	Chain     string   `json:"chain"` // PEM
	Secret    []byte   `json:"secret"`
	Regions   []string `json:"regions"`
	Directory []string `json:"directory"`
	Seeds     []string `json:"seeds"`
	Survive   string   `json:"survive"`
	// ReplaceAfter and CertLife are the signer's settings, which all nodes should share.
	ReplaceAfter string `json:"replace_after"`
	CertLife     string `json:"cert_life"`
	// Copy is a snapshot of the directory, which names the nodes that the new one
	// may connect to. It belongs in the file starling.DirectoryFile.
	Copy json.RawMessage `json:"copy"`
	// AuthorityChain and AuthorityKey are the region's certificate authority, for a
	// node that will also sign.
	AuthorityChain string `json:"authority_chain,omitempty"`
	AuthorityKey   string `json:"authority_key,omitempty"`
	// Keyring holds the secrets of rotations, encrypted under Secret. If it is not empty, it belongs
	// in the file secrets/keyring of the data folder.
	Keyring []byte `json:"keyring,omitempty"`
	// AutoGroups means that the cluster adds groups by itself, so groups_per_region must be 0.
	AutoGroups bool `json:"auto_groups,omitzero"`
	// Predecessors are the other members of the region that have the new node's address.
	Predecessors []string `json:"predecessors,omitempty"`
}

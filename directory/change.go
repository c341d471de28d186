package directory

import (
	"fmt"
	"slices"
)

// The values of Refusal.Code. They match the error codes of the wire protocol.
const (
	CodeBadRequest  = "bad_request"
	CodeTooMany     = "too_many"
	CodeNotFound    = "not_found"
	CodeConflict    = "conflict"
	CodeNewerFormat = "newer_format"
	CodeJoinUsed    = "join_used"
	CodeJoinExpired = "join_expired"
	CodeJoinRegion  = "join_region"
)

// Refusal is the error for a rejected change or document, or for a room that cannot be placed.
type Refusal struct{ Code, Message string }

// Error returns "code: message".
func (r *Refusal) Error() string { return r.Code + ": " + r.Message }

// Is reports whether target is a *Refusal with the same code.
func (r *Refusal) Is(target error) bool {
	t, ok := target.(*Refusal)
	return ok && t.Code == r.Code
}

func refuse(code, format string, args ...any) *Refusal {
	return &Refusal{Code: code, Message: fmt.Sprintf(format, args...)}
}

// App is a tenant.
type App struct {
	Name string `json:"name"`
	// Open allows rooms to be created implicitly, by first use.
	Open bool `json:"open,omitzero"`
	// Homes are the home regions over which the app's rooms are distributed.
	Homes []string `json:"homes"`
	// Rules override Homes for some rooms. The first matching rule applies.
	Rules []Rule `json:"rules,omitempty"`
	// Keys sign the app's tokens.
	Keys []Key `json:"keys,omitempty"`
	// Issuers are external identity providers whose tokens the app accepts. Since directory format 5.
	Issuers []Issuer `json:"issuers,omitempty"`
	Settings
	// Hooks are the app's webhooks, pre-send hooks and filters. Since directory format 6.
	Hooks []Hook `json:"hooks,omitempty"`
	// ID tells the app from earlier and later apps of the same name, and is kept by backups. It is
	// empty for an app that was created with the cluster or below LevelLifecycle. Since directory
	// format 8.
	ID string `json:"id,omitzero"`
	// DeletedKeys records the keys that were deleted from LevelLifecycle on, oldest first. No change
	// brings their secrets back. Since directory format 8.
	DeletedKeys []DeletedKey `json:"deleted_keys,omitempty"`
}

// Rule is a placement rule: it sets the home regions and the Class of the rooms that match Pattern.
type Rule struct {
	// Pattern is a room ID, or an ID prefix followed by *.
	Pattern string   `json:"pattern"`
	Homes   []string `json:"homes"`
	Class            // since format 3
	// Transit lets nodes in regions that must not store the rooms still relay their content in
	// memory, so that clients can connect there. Since directory format 5.
	Transit bool `json:"transit,omitzero"`
	// ForHomes marks the rule that keeps an app's replicas in its home regions. Unlike a rule that an
	// operator wrote, it restricts neither push notifications nor backups. It needs feature level 7.
	ForHomes bool `json:"for_homes,omitzero"`
}

// Key is a secret with which an app signs tokens. Its ID is unique in the app. Below feature level
// LevelConsumers, it must also be unique in the cluster.
type Key struct {
	ID     string `json:"id"`
	App    string `json:"-"` // the key's app; set only by State.Key and State.KeyOf
	Secret []byte `json:"secret,omitempty"`
	// Scopes limit what tokens signed with the key may do; see package grant. An empty list allows
	// everything. Since directory format 6.
	Scopes []string `json:"scopes,omitempty"`
	// OtherSecrets also verify the key's tokens. A restore adds one if the archive has a different
	// key with the same ID. Since directory format 8.
	OtherSecrets [][]byte `json:"other_secrets,omitempty"`
}

// Node is a server in the cluster.
type Node struct {
	ID     string `json:"id"`
	Region string `json:"region"`
	Addr   string `json:"addr"`
	// Key is the node's public key: base64 of its PKIX form. Since directory format 4.
	Key string `json:"key,omitempty"`
	// Signer is true if the node issues the certificates of its region. Since directory format 4.
	Signer bool `json:"signer,omitzero"`
	// Leaving is true while the node is being decommissioned: its replicas move to other nodes, and
	// then it is removed. Since directory format 4.
	Leaving bool `json:"leaving,omitzero"`
}

// Group is a Raft group that holds rooms. Group 0, which holds the directory, has no entry.
type Group struct {
	ID     uint32   `json:"id"`
	Region string   `json:"region"` // the home region of its rooms
	Voters []string `json:"voters"` // the node IDs of its initial voters
	Class           // since format 3; only Closure.Empty changes it
	// Since is the placement version that added the group. State.Apply sets it.
	Since uint64 `json:"since,omitzero"`
	// Now holds the current replicas, or is zero if they have never changed; see [Group.Replicas].
	Now Replicas `json:"now,omitzero"`
	// Origin is set while the region that the group was added to is closed. State.Apply sets it.
	Origin Origin `json:"origin,omitzero"`
	// Opened is when the group began to take rooms, in Unix milliseconds; 0 = before feature level 6.
	Opened int64 `json:"opened,omitzero"`
	// Chosen is the node that an operator last made its leader or a voter, until that stops voting.
	Chosen string `json:"chosen,omitempty"`
}

// Replicas lists the nodes that hold a group, as last reported to the directory. It is a routing
// hint; the Raft configuration is authoritative.
type Replicas struct {
	Voters   []string `json:"voters"`
	Learners []string `json:"learners,omitempty"`
}

// Replicas returns the last reported replicas of g, or its initial voters if none were reported.
func (g Group) Replicas() Replicas {
	if len(g.Now.Voters) > 0 {
		return g.Now
	}
	return Replicas{Voters: g.Voters}
}

// GroupReplicas are the replicas of one group.
type GroupReplicas struct {
	ID uint32 `json:"id"`
	Replicas
}

// GroupChoice sets Group.Chosen.
type GroupChoice struct {
	ID   uint32 `json:"id"`
	Node string `json:"node"`
}

// AppRule is a placement rule of one app. The rule's pattern identifies it.
type AppRule struct {
	App  string `json:"app"`
	Rule Rule   `json:"rule"` // for DeleteRule, set only Pattern
	// First puts a new rule before all others, not after them.
	First bool `json:"first,omitzero"`
}

// Check validates a new rule; call it before proposing the change. State.Apply does not enforce
// these stricter checks, because all releases must apply the log identically.
func (r AppRule) Check() error {
	if r := first(checkName("app", r.App, nameBytes), checkName("pattern", r.Rule.Pattern, patternBytes)); r != nil {
		return r
	}
	for i, h := range r.Rule.Homes {
		if slices.Contains(r.Rule.Homes[:i], h) {
			return refuse(CodeBadRequest, "rule %q of app %q lists the home region %q twice", r.Rule.Pattern, r.App, h)
		}
	}
	return nil
}

// Exception assigns one room to a group, overriding the placement rules.
type Exception struct {
	App   string `json:"app"`
	Room  string `json:"room"`
	Group uint32 `json:"group,omitzero"` // ignored by DeleteException
	// From is the placement version that added the exception. State.Apply sets it.
	From uint64 `json:"from,omitzero"`
}

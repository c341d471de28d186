package directory

import (
	"encoding/json"
	"reflect"
	"slices"
)

// Init is the initial content of a new cluster's directory.
type Init struct {
	Apps       []App       `json:"apps,omitempty"`
	Nodes      []Node      `json:"nodes,omitempty"`
	Groups     []Group     `json:"groups,omitempty"`
	Exceptions []Exception `json:"exceptions,omitempty"`
}

// Change is one entry of the directory's log. Exactly one field is set.
type Change struct {
	Init            Init      // ignored if the directory is not empty
	PutApp          App       // replaces the app of that name
	DeleteApp       string    // by name; exceptions of its rooms stay
	PutException    Exception // replaces that of the same room
	DeleteException Exception // by app and room
	PutNode         Node      // replaces the node of that id
	DeleteNode      string    // by ID; refused if the node still has a replica
	PutRule         AppRule   // replaces the app's rule of that pattern, in its place
	DeleteRule      AppRule   // by app and pattern
	AddGroups       []Group   // with new ids
	// PutGroup records a group's current replicas; since format 3, also those of group 0. It does
	// not affect room placement.
	PutGroup GroupReplicas
	// Settle discards the placement history before this placement version. Propose it only once
	// every room is in the group that Locate returns, or has a redirect there.
	Settle uint64
	// Reconcile is Pause or Resume. It stops or restarts automatic replica placement.
	Reconcile string

	// Since directory format 4.
	PutToken    Token
	DeleteToken string // by id
	Join        Join
	RevokeNode  string // by ID; revokes its certificate, but the node stays listed until DeleteNode
	PutGossip   GossipKeys
	LeaveNode   string // by ID; starts decommissioning
	StayNode    string // by ID; cancels LeaveNode

	// Since directory format 5. MoveRoom records that a room has moved to a group, overriding the rules.
	MoveRoom     Exception
	PutIssuer    AppIssuer // replaces the app's issuer of that URL
	DeleteIssuer AppIssuer // by app and URL

	// Since directory format 6.
	SetApp    AppSettings // updates only the settings that differ from Was
	PutKey    AppKey
	DeleteKey AppKey // by app and id
	// PutHook adds or replaces the app's hook of that name, keeping the old secrets if it has none.
	// With an empty Kind, it rotates the hook's secret or, if it has no secret, deletes the hook.
	// See also DisableHook.
	PutHook AppHook
	Expel   Expelled // revokes a user's sessions

	// Since directory format 7.
	RaiseLevel LevelRaise

	// Since directory format 8. EndApp deletes an app with its placement history, and reserves its
	// name until ReleaseApps reaches the deletion's number.
	EndApp      Deletion
	ReleaseApps uint64
	// ReplaceApp is a conditional PutApp. Since directory format 8.
	ReplaceApp AppReplacement
	// PutSite adds a site, gives it more apps, or reverses its removal. Since directory format 8.
	PutSite    Site
	RemoveSite SiteRemoval
	// PutSecret takes a step of a rotation of the cluster secret. Since directory format 8.
	PutSecret SecretState
	// SetHomes sets the homes of users, and Delegate records a Delegation. Since directory format 8.
	SetHomes UserHomes
	Delegate Delegation
	// Suspend suspends users, or lifts their suspensions. It needs feature level 4.
	Suspend Suspensions
	// ConfirmRecovery lets rooms be created again after a recovery with loss. It needs feature level 5.
	ConfirmRecovery Recovery

	// These need feature level 6. Spread makes [State.Spread] true for good.
	CloseRegion Closure
	OpenRegion  Reopening
	Spread      bool
	ChooseNode  GroupChoice

	// SetLenders replaces the choice of a region's lenders. It needs feature level 7.
	SetLenders Lenders
	// Rehearsal is BeginRehearsal or EndRehearsal. It needs feature level 7.
	Rehearsal string
}

// The values of Change.Reconcile.
const (
	Pause  = "pause"
	Resume = "resume"
)

// The ops of documents, one for each field of Change.
const (
	opInit            = "init"
	opAppPut          = "app.put"
	opAppDelete       = "app.delete"
	opExceptionPut    = "exception.put"
	opExceptionDelete = "exception.delete"
	opNodePut         = "node.put"

	// Since directory format 2.
	opNodeDelete = "node.delete"
	opRulePut    = "rule.put"
	opRuleDelete = "rule.delete"
	opGroupsAdd  = "groups.add"
	opGroupPut   = "group.put"
	opSettle     = "settle"
	opReconcile  = "reconcile"

	// Since directory format 4.
	opTokenPut    = "token.put"
	opTokenDelete = "token.delete"
	opJoin        = "join"
	opNodeRevoke  = "node.revoke"
	opGossipPut   = "gossip.put"
	opNodeLeave   = "node.leave"
	opNodeStay    = "node.stay"

	// Since directory format 5.
	opRoomMove     = "room.move"
	opIssuerPut    = "issuer.put"
	opIssuerDelete = "issuer.delete"

	// Since directory format 6.
	opAppSet    = "app.set"
	opKeyPut    = "key.put"
	opKeyDelete = "key.delete"
	opHookPut   = "hook.put"
	opUserExpel = "user.expel"

	// Since directory format 7.
	opLevelRaise = "level.raise"

	// Since directory format 8.
	opAppEnd      = "app.end"
	opAppsRelease = "apps.release"
	opAppReplace  = "app.replace"
	opSecretPut   = "secret.put"
	opSitePut     = "site.put"
	opSiteRemove  = "site.remove"
	opHomesSet    = "homes.set"
	opDelegate    = "delegate"
	opSuspend     = "users.suspend"

	// Since feature level 5.
	opRecoveryConfirm = "recovery.confirm"

	// Since feature level 6.
	opRegionClose = "region.close"
	opRegionOpen  = "region.open"
	opSpread      = "spread"
	opGroupChoose = "group.choose"

	// Since feature level 7.
	opLendersSet = "lenders.set"
	opRehearsal  = "rehearsal"
)

// op returns the operation of c, or "" unless exactly one field is set.
func (c Change) op() string {
	op, set := "", 0
	for _, f := range []struct {
		op    string
		value any
	}{
		{opInit, c.Init}, {opAppPut, c.PutApp}, {opAppDelete, c.DeleteApp}, {opExceptionPut, c.PutException},
		{opExceptionDelete, c.DeleteException}, {opNodePut, c.PutNode}, {opNodeDelete, c.DeleteNode},
		{opRulePut, c.PutRule}, {opRuleDelete, c.DeleteRule}, {opGroupsAdd, c.AddGroups}, {opGroupPut, c.PutGroup},
		{opSettle, c.Settle}, {opReconcile, c.Reconcile},
		{opTokenPut, c.PutToken}, {opTokenDelete, c.DeleteToken}, {opJoin, c.Join}, {opNodeRevoke, c.RevokeNode}, {opGossipPut, c.PutGossip},
		{opNodeLeave, c.LeaveNode}, {opNodeStay, c.StayNode}, {opRoomMove, c.MoveRoom},
		{opIssuerPut, c.PutIssuer}, {opIssuerDelete, c.DeleteIssuer},
		{opAppSet, c.SetApp}, {opKeyPut, c.PutKey}, {opKeyDelete, c.DeleteKey}, {opHookPut, c.PutHook}, {opUserExpel, c.Expel},
		{opLevelRaise, c.RaiseLevel}, {opAppEnd, c.EndApp}, {opAppsRelease, c.ReleaseApps}, {opAppReplace, c.ReplaceApp},
		{opSecretPut, c.PutSecret}, {opSitePut, c.PutSite}, {opSiteRemove, c.RemoveSite},
		{opHomesSet, c.SetHomes}, {opDelegate, c.Delegate}, {opSuspend, c.Suspend}, {opRecoveryConfirm, c.ConfirmRecovery},
		{opRegionClose, c.CloseRegion}, {opRegionOpen, c.OpenRegion}, {opSpread, c.Spread}, {opGroupChoose, c.ChooseNode},
		{opLendersSet, c.SetLenders},
		{opRehearsal, c.Rehearsal},
	} {
		if !reflect.ValueOf(f.value).IsZero() {
			op = f.op
			set++
		}
	}
	if set != 1 {
		return ""
	}
	return op
}

// documentVersion is the newest format of changes and snapshots that this release reads. It writes
// the oldest format that can hold the data, so that older releases can read it too.
const documentVersion = 8

// document is the JSON form of a Change: the op and the one field it needs.
type document struct {
	V         int       `json:"v"`
	Op        string    `json:"op"`
	Init      Init      `json:"init,omitzero"`
	App       App       `json:"app,omitzero"`
	Exception Exception `json:"exception,omitzero"`
	Node      Node      `json:"node,omitzero"`

	Rule      AppRule       `json:"rule,omitzero"`
	Groups    []Group       `json:"groups,omitempty"`
	Group     GroupReplicas `json:"group,omitzero"`
	Placement uint64        `json:"placement,omitzero"`
	Reconcile string        `json:"reconcile,omitzero"`

	Token  Token      `json:"token,omitzero"`
	Join   Join       `json:"join,omitzero"`
	Gossip GossipKeys `json:"gossip,omitzero"`

	Issuer AppIssuer `json:"issuer,omitzero"`

	Settings AppSettings `json:"settings,omitzero"`
	Key      AppKey      `json:"key,omitzero"`
	Hook     AppHook     `json:"hook,omitzero"`
	Expelled Expelled    `json:"expelled,omitzero"`

	Level LevelRaise `json:"level,omitzero"`

	Deletion Deletion `json:"deletion,omitzero"`
	Released uint64   `json:"released,omitzero"`
	Was      string   `json:"was,omitzero"`

	Site        Site        `json:"site,omitzero"`
	SiteRemoval SiteRemoval `json:"site_removal,omitzero"`

	Secret SecretState `json:"secret,omitzero"`

	Homes      UserHomes  `json:"homes,omitzero"`
	Delegation Delegation `json:"delegation,omitzero"`

	Suspensions Suspensions `json:"suspensions,omitzero"`
	Recovery    Recovery    `json:"recovery,omitzero"`

	Closure   Closure     `json:"closure,omitzero"`
	Reopening Reopening   `json:"reopening,omitzero"`
	Choice    GroupChoice `json:"choice,omitzero"`

	Lenders   Lenders `json:"lenders,omitzero"`
	Rehearsal string  `json:"rehearsal,omitzero"`
}

// Encode returns c as a JSON document. Decode refuses the result unless c has exactly one field
// set.
func Encode(c Change) []byte {
	b, err := json.Marshal(documentOf(c))
	if err != nil {
		panic("directory: " + err.Error()) // no type here can fail
	}
	return b
}

func documentOf(c Change) document {
	d := document{V: 1, Op: c.op()}
	switch d.Op {
	case opInit:
		d.Init = c.Init
	case opAppPut:
		d.App = c.PutApp
	case opAppDelete:
		d.App = App{Name: c.DeleteApp}
	case opExceptionPut:
		d.Exception = c.PutException
	case opExceptionDelete:
		d.Exception = c.DeleteException
	case opNodePut:
		d.Node = c.PutNode
	case opRoomMove:
		d.V, d.Exception = 5, c.MoveRoom
	case opIssuerPut:
		d.V, d.Issuer = 5, c.PutIssuer
	case opIssuerDelete:
		d.V, d.Issuer = 5, c.DeleteIssuer
	case opAppSet:
		d.V, d.Settings = 6, c.SetApp
	case opKeyPut:
		d.V, d.Key = 6, c.PutKey
	case opKeyDelete:
		d.V, d.Key = 6, c.DeleteKey
	case opHookPut:
		d.V, d.Hook = 6, c.PutHook
	case opUserExpel:
		d.V, d.Expelled = 6, c.Expel
	case opLevelRaise:
		d.V, d.Level = 7, c.RaiseLevel
	case opAppEnd, opAppsRelease:
		d.V, d.Deletion, d.Released = 8, c.EndApp, c.ReleaseApps
	case opHomesSet, opDelegate, opSuspend, opRecoveryConfirm:
		d.V, d.Homes, d.Delegation, d.Suspensions, d.Recovery = 8, c.SetHomes, c.Delegate, c.Suspend, c.ConfirmRecovery
	case opRegionClose, opRegionOpen, opSpread, opGroupChoose, opLendersSet:
		d.V, d.Closure, d.Reopening, d.Choice, d.Lenders = 8, c.CloseRegion, c.OpenRegion, c.ChooseNode, c.SetLenders
	case opSitePut, opSiteRemove:
		d.V, d.Site, d.SiteRemoval = 8, c.PutSite, c.RemoveSite
	case opRehearsal:
		d.V, d.Rehearsal = 8, c.Rehearsal
	case opSecretPut:
		d.V, d.Secret = 8, c.PutSecret
	case opAppReplace:
		d.V, d.App, d.Was = 8, c.ReplaceApp.App, c.ReplaceApp.Was
	case opTokenPut, opTokenDelete, opJoin, opNodeRevoke, opNodeLeave, opNodeStay, opGossipPut:
		d.V = 4
		d.Token, d.Join, d.Gossip = c.PutToken, c.Join, c.PutGossip
		d.Node = Node{ID: c.RevokeNode + c.LeaveNode + c.StayNode} // at most one is set
		if d.Op == opTokenDelete {
			d.Token = Token{ID: c.DeleteToken}
		}
		if d.Token.Many {
			d.V = 6
		}
	default:
		d.V = 2
		d.Node = Node{ID: c.DeleteNode}
		d.Rule = c.PutRule
		if d.Op == opRuleDelete {
			d.Rule = c.DeleteRule
		}
		d.Groups, d.Group, d.Placement, d.Reconcile = c.AddGroups, c.PutGroup, c.Settle, c.Reconcile
	}
	d.raiseFormat(c)
	return d
}

// raiseFormat raises the format of d to the oldest that can hold the values in c.
func (d *document) raiseFormat(c Change) {
	rules := append(rulesOf(append(c.Init.Apps, c.PutApp)), []Rule{c.PutRule.Rule, c.DeleteRule.Rule})
	if usesClasses(slices.Concat(c.Init.Groups, c.AddGroups), rules...) ||
		d.Op == opGroupPut && c.PutGroup.ID == 0 {
		d.V = 3
	}
	if slices.ContainsFunc(append(c.Init.Nodes, c.PutNode), Node.needsFormat4) {
		d.V = 4
	}
	if usesTransit(rules...) || slices.ContainsFunc(append(c.Init.Apps, c.PutApp), App.needsFormat5) {
		d.V = 5
	}
	if slices.ContainsFunc(append(c.Init.Apps, c.PutApp), App.needsFormat6) {
		d.V = 6
	}
	parts := App{Settings: c.SetApp.Settings, Keys: []Key{d.Key.Key}, Issuers: []Issuer{d.Issuer.Issuer}, Hooks: []Hook{d.Hook.Hook}}
	apps := append([]App{c.PutApp, parts, {Settings: c.SetApp.Was}}, c.Init.Apps...)
	if slices.ContainsFunc(apps, App.needsFormat7) {
		d.V = 7
	}
	if slices.ContainsFunc(apps, App.needsFormat8) || d.Key.Leaked || d.Expelled.Erasure {
		d.V = 8
	}
}

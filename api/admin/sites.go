package admin

// Operations on on-premises sites. The changes need feature level 3, and are safe to repeat.
var (
	// Sites lists the sites, or the one that is named.
	Sites = Define[SitesArgs, []SiteInfo](Spec{Name: "sites", Permission: OperatorRead, Bulk: true})
	// AddSite adds a site or extends it, and creates a join token for each node that it lacks.
	AddSite = Define[AddSiteArgs, AddedSite](Spec{Name: "sites.add", Permission: OperatorManage, Audit: AuditAllArgs})
	// RemoveSite starts or continues the removal of a site. Repeat it while the state is SiteRemoving.
	RemoveSite = Define[RemoveSiteArgs, RemovedSite](Spec{Name: "sites.remove", Permission: OperatorManage, Audit: AuditAllArgs, Bulk: true})
	// RecoverSite restarts the groups of a removed site from the copies in ordinary regions.
	RecoverSite = Define[RecoverSiteArgs, []RecoveredSiteGroup](Spec{Name: "sites.recover", Permission: OperatorManage, Audit: AuditAllArgs})
)

// SitesArgs are the arguments of [Sites].
type SitesArgs struct {
	Site string `arg:"optional"`
}

// Values of SiteInfo.State.
const (
	SiteWaiting  = "waiting" // for its first node
	SiteOnline   = "online"
	SiteOffline  = "offline"
	SiteRemoving = "removing"
	SiteRemoved  = "removed"
	SiteStolen   = "stolen"
)

// SiteInfo describes a site. Times are in Unix milliseconds, and 0 if unknown.
type SiteInfo struct {
	Name  string       `json:"name"`
	State string       `json:"state"`
	Apps  []string     `json:"apps"`
	Nodes []MemberInfo `json:"nodes"`
	// Limited is as in SiteOptions.
	Limited bool `json:"limited,omitzero"`
	// Releases lists the different versions that the nodes ran at their last contact.
	Releases []string `json:"releases,omitempty"`
	// Outdated means that a release is too old for the feature level, so the site counts as offline.
	Outdated bool `json:"outdated,omitzero"`
	// Link is the route of the uplink while the site is online; see MemberInfo.Path.
	Link        string  `json:"link,omitempty"`
	RTT         float64 `json:"rtt_ms,omitzero"`
	LastContact int64   `json:"last_contact,omitzero"`
	// Traffic is that of the site's reachable nodes since each one started.
	Traffic []SiteTraffic `json:"traffic,omitempty"`
	// QueuedAtSite counts the sends that wait at the site, and QueuedForSite those that wait
	// elsewhere for its rooms. A count from the far side of a cut is nil.
	QueuedAtSite  *int `json:"queued_at_site"`
	QueuedForSite *int `json:"queued_for_site"`
	// OfflineUntil is when the site stops working fully without further contact, and OfflineLimit
	// is what expires then.
	OfflineUntil int64    `json:"offline_until,omitzero"`
	OfflineLimit string   `json:"offline_limit,omitempty"`
	Groups       []uint32 `json:"groups"`
	// Uncopied lists the groups without a filled replica outside the site.
	Uncopied []uint32 `json:"uncopied,omitempty"`
	// Unrecovered lists the groups of a removed site that wait for RecoverSite.
	Unrecovered []uint32 `json:"unrecovered,omitempty"`
	// Successor is the region that takes over the groups of a removed site.
	Successor string `json:"successor,omitempty"`
	// Ready reports that the site can create its rooms offline, and has the inboxes of its users.
	Ready bool `json:"ready"`
}

// SiteTraffic is the number of bytes of one kind that a site has sent and received on its uplinks.
type SiteTraffic struct {
	// Kind is chat, copies, history, files, calls or overhead.
	Kind     string `json:"kind"`
	Sent     uint64 `json:"sent"`
	Received uint64 `json:"received"`
}

// AddSiteArgs are the arguments of [AddSite].
type AddSiteArgs struct {
	Site    string
	Options SiteOptions `arg:"json"`
	Apps    []string    `arg:"key=apps"`
}

// SiteOptions are the optional settings of a site.
type SiteOptions struct {
	Nodes  int `json:"nodes,omitzero"`  // 1, the default, or 3
	Groups int `json:"groups,omitzero"` // default: 1
	// TokenSeconds is the lifetime of the join tokens. The default is one day.
	TokenSeconds int64 `json:"token_s,omitzero"`
	// ChatPage turns on the chat page of the apps.
	ChatPage bool `json:"chat_page,omitzero"`
	// Limited restricts a new site to its own rooms and users, for good. It needs feature level 4.
	Limited bool `json:"limited,omitzero"`
	// Exception accepts that the rule for the site's rooms overrides a residency rule of an app.
	Exception bool `json:"exception,omitzero"`
	// SignerChain and SignerKey are the site's certificate authority in PEM; see
	// identity.Authority.ForSite. A new or removed site needs them, and a complete one ignores them.
	SignerChain string `json:"signer_chain,omitzero"`
	SignerKey   string `json:"signer_key,omitzero"`
}

// AddedSite is the result of [AddSite].
type AddedSite struct {
	Site   SiteInfo    `json:"site"`
	Tokens []TokenInfo `json:"tokens"`
}

// RemoveSiteArgs are the arguments of [RemoveSite].
type RemoveSiteArgs struct {
	Site string
	// Successor is the region that takes over the site's rooms. The default is the one with their copy.
	Successor string `arg:"optional"`
	// Force locks the site out at once, without waiting for its data. Stolen does too, and reports
	// what the site knew.
	Force  bool `arg:"flag=force"`
	Stolen bool `arg:"flag=stolen"`
}

// RemovedSite is the result of [RemoveSite].
type RemovedSite struct {
	Site SiteInfo `json:"site"`
	// Exposed lists what a stolen site knew, according to the current settings of its apps.
	Exposed []Exposure `json:"exposed,omitempty"`
}

// Exposure is data or a secret that a stolen site had.
type Exposure struct {
	App  string `json:"app,omitempty"`
	What string `json:"what"`
	// Action says how to replace a secret. It is empty for data.
	Action string `json:"action,omitempty"`
}

// RecoverSiteArgs are the arguments of [RecoverSite].
type RecoverSiteArgs struct{ Site string }

// RecoveredSiteGroup describes a group that [RecoverSite] has restarted.
type RecoveredSiteGroup struct {
	Group uint32 `json:"group"`
	Node  string `json:"node"`
	Rooms int    `json:"rooms"`
	// LastChange is the time of the copy's newest change, in Unix milliseconds. Later ones are lost.
	LastChange int64 `json:"last_change,omitzero"`
	// Empty reports that there was no copy, so that all rooms of the group are lost.
	Empty bool `json:"empty,omitzero"`
}

package peerop

// UsageKey identifies what one node counted for one app on one UTC day.
type UsageKey struct {
	Day  string `json:"day"`
	App  string `json:"app"`
	Node string `json:"node"`
}

// UsageCounters are counters that only grow, so the greater of two versions is
// the newer one.
type UsageCounters [usageCounters]uint64

// Indexes into UsageCounters. Nodes store the array, so new ones go at the end.
const (
	UsageMessages = iota
	UsageDeliveries
	UsageBytes
	UsageAPICalls
	UsageHookCalls
	UsageConnectedMs // summed over all connections
	UsagePeak        // concurrent connections to the whole cluster
	UsageInputTokens
	UsageOutputTokens
	UsageFunctionCalls
	UsageFunctionSteps
	UsageFunctionMiBMs
	UsageCallBytes
	UsageOtherEvents
	UsageStoring // 1 if the node has measured rooms of the app on this day
	usageCounters
)

// UsageRecord is a UsageKey with its counters.
type UsageRecord struct {
	UsageKey
	Counters UsageCounters `json:"uses"`
	// Measured is set in the records without an app, which only an answer to Usage has.
	Measured *MeasuredStorage `json:"measured,omitzero"`
}

// MeasuredStorage says what the stored sizes in a node's answer include.
type MeasuredStorage struct {
	Groups []uint32 `json:"groups,omitempty"`
	Files  bool     `json:"files,omitzero"` // all that the node accounts for
}

// UsageArgs are the arguments of Usage.
type UsageArgs struct {
	Since string
	App   string `arg:"optional"` // "" = all apps
	After string `arg:"optional"` // the last UsageRecord of the previous page, as JSON
}

// StoreUsageArgs are the arguments of StoreUsage.
type StoreUsageArgs struct {
	Records []UsageRecord `arg:"json"`
}

// Demand is the load that an app puts on one node, or on all nodes.
type Demand struct {
	Open    uint64  `json:"open,omitzero"`   // connections
	Refused uint64  `json:"turned,omitzero"` // connections refused by the quota in the last second
	Sends   float64 `json:"sends,omitzero"`  // per second, including refused ones
	Egress  float64 `json:"egress,omitzero"` // bytes per second
	Stored  uint64  `json:"stored,omitzero"` // events
	Files   uint64  `json:"files,omitzero"`  // bytes
	// Nodes is the number of nodes in a total for a site, which cannot count the other sites.
	Nodes int `json:"nodes,omitzero"`
	// Daily has an entry for each daily quota of the app, by the quota's name.
	Daily map[string]DailyUse `json:"daily,omitempty"`
	// Senders and Readers are the heaviest users' parts of Sends and Egress, if the app has that quota.
	Senders UserRates `json:"senders,omitempty"`
	Readers UserRates `json:"readers,omitempty"`
	// Authors is like Readers, by the user whose events were delivered.
	Authors UserRates `json:"authors,omitempty"`
	// SiteAuthors replaces Authors for the deliveries at a site that reports rarely.
	SiteAuthors UserRates `json:"site_authors,omitempty"`
	// EventOwners and FileOwners are the heaviest users' parts of Stored and Files, if the app has that quota.
	EventOwners UserRates `json:"event_owners,omitempty"`
	FileOwners  UserRates `json:"file_owners,omitempty"`
	// StoredByGroup and FilesByNode are the parts of Stored and Files, if the app has that quota.
	StoredByGroup map[uint32]uint64 `json:"stored_by_group,omitempty"`
	FilesByNode   map[string]uint64 `json:"files_by_node,omitempty"`
	// FilesUnknown is set if a node has yet to measure its files.
	FilesUnknown bool `json:"files_unknown,omitzero"`
}

// UserRates holds rates or stored amounts by UserUse.Account.
type UserRates map[uint64]float64

// DailyUse holds how much of one quota an app has used on one UTC day.
type DailyUse struct {
	Day    string            `json:"day"`
	ByNode map[string]uint64 `json:"nodes,omitempty"`
}

// ReportDemandArgs are the arguments of ReportDemand.
type ReportDemandArgs struct {
	Apps map[string]Demand `arg:"json"`
}

// UserUse is what one user has used on the calling node since its last report.
type UserUse struct {
	App string `json:"app"`
	// Deletion is the number of the last deletion of an app with this name.
	Deletion uint64  `json:"deletion,omitzero"`
	Account  uint64  `json:"account"` // a hash of the user's ID, or of a guest's address
	Used     []int64 `json:"used"`    // by usage.Resource
	Backend  bool    `json:"backend,omitzero"`
}

// ReportUserUseArgs are the arguments of ReportUserUse.
type ReportUserUseArgs struct {
	Day   int64     // since the Unix epoch
	Users []UserUse `arg:"json"`
}

var (
	// ReportUserUse adds to the receiving node's counters of users. It returns no rows.
	ReportUserUse = define[ReportUserUseArgs, []struct{}]("quotas.users.here")
	// Usage returns one page of the usage records that the receiving node has.
	Usage = define[UsageArgs, []UsageRecord]("apps.usage.here")
	// StoreUsage replicates usage records to the receiving node and returns their number.
	StoreUsage = define[StoreUsageArgs, int]("apps.usage.keep")
	// ReportDemand reports the caller's demand by app, and returns the demand on all
	// nodes for the same apps.
	ReportDemand = define[ReportDemandArgs, map[string]Demand]("quotas.here")
)

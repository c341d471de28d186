package admin

// Operations on the replicas of a group. The group's leader serves them and returns its plan.
var (
	// ExplainGroup reports where a group's replicas are, where they should be, and the next step.
	ExplainGroup = Define[GroupPlanArgs, GroupPlan](Spec{Name: "groups.explain", Permission: OperatorOrNodeRead})
	// MoveLeader transfers the leadership of a group to one of its voters.
	MoveLeader = Define[MoveLeaderArgs, GroupPlan](Spec{Name: "groups.move-leader", Permission: OperatorOrNodeManage, Audit: AuditLeadingArgs})
	// ReplaceReplica moves a voter to another node. The caller repeats it until it is done,
	// because a leader elected after a failure does not know of the request.
	ReplaceReplica = Define[ReplaceReplicaArgs, GroupPlan](Spec{Name: "groups.replace", Permission: OperatorOrNodeManage, Audit: AuditLeadingArgs})
	// CancelReplacement cancels a [ReplaceReplica] in progress.
	CancelReplacement = Define[GroupPlanArgs, GroupPlan](Spec{Name: "groups.call-off", Permission: OperatorOrNodeManage, Audit: AuditLeadingArgs})
)

// Operations on the placement settings in the directory.
var (
	// Reconcile pauses or resumes the automatic movement of replicas.
	Reconcile = Define[ReconcileArgs, struct{}](Spec{Name: "groups.reconcile", Permission: OperatorManage, Audit: AuditLeadingArgs})
	// AddGroups adds groups to a region.
	AddGroups = Define[AddGroupsArgs, []AddedInfo](Spec{Name: "groups.add", Permission: OperatorManage, Audit: AuditLeadingArgs})
	// Rules lists the placement rules of an app.
	Rules = Define[RulesArgs, []RuleInfo](Spec{Name: "apps.rules", Bulk: true, Permission: OperatorRead})
	// PutRule adds or replaces a placement rule and returns the app's rules. After a residency rule, the
	// cluster moves the app's misplaced rooms.
	PutRule = Define[PutRuleArgs, []RuleInfo](Spec{Name: "apps.rules.put", Bulk: true, Permission: OperatorManage, Audit: AuditLeadingArgs})
	// PlanRule says what PutRule would do to older rooms, backups and clients. It changes nothing.
	PlanRule = Define[PutRuleArgs, ConfinePlan](Spec{
		Name: "apps.rules.plan", Bulk: true, Permission: OperatorManage, Audit: AuditLeadingArgs,
	})
	// DeleteRule deletes a placement rule and returns the app's rules.
	DeleteRule = Define[DeleteRuleArgs, []RuleInfo](Spec{Name: "apps.rules.delete", Bulk: true, Permission: OperatorManage, Audit: AuditLeadingArgs})
)

// GroupPlanArgs are the arguments of [ExplainGroup] and [CancelReplacement].
type GroupPlanArgs struct {
	Group uint32
}

// MoveLeaderArgs are the arguments of [MoveLeader].
type MoveLeaderArgs struct {
	Group uint32
	Node  string
}

// ReplaceReplicaArgs are the arguments of [ReplaceReplica].
type ReplaceReplicaArgs struct {
	Group uint32
	Old   string
	New   string
}

// GroupPlan describes the current and the desired placement of a group.
type GroupPlan struct {
	Group   uint32 `json:"group"`
	Region  string `json:"region"`
	Survive string `json:"survive"`
	// Allow and Forbid are the regions that may, or must not, store the group.
	Allow  []string `json:"allow,omitempty"`
	Forbid []string `json:"forbid,omitempty"`
	// Losses describe the effect of possible failures on the current replicas.
	Losses []string `json:"losses"`
	Leader string   `json:"leader"`
	// Term is the leader's Raft term. A re-elected node counts as a new leader.
	Term uint64 `json:"term,omitempty"`
	// Voters and Learners are the current replicas, WantVoters and WantLearners the
	// desired ones. The latter are empty while the group has no leader.
	Voters       []string `json:"voters"`
	Learners     []string `json:"learners,omitempty"`
	WantVoters   []string `json:"want_voters"`
	WantLearners []string `json:"want_learners,omitempty"`
	// Behind lists the replicas that lag, do not respond, are draining or may have lost data.
	Behind []string `json:"behind,omitempty"`
	// UnderReplicated says why the policy cannot be met.
	UnderReplicated string `json:"under_replicated,omitempty"`
	// UnderReplicatedSince is when the current leader first noticed that, Unix ms.
	UnderReplicatedSince int64 `json:"under_replicated_since,omitzero"`
	// Next is the next step, such as "promote fra-2". Why explains it, or why there is none.
	Next string `json:"next,omitempty"`
	Why  string `json:"why"`
	// Paused reports that reconciliation is paused, so the step is not taken.
	Paused bool `json:"paused,omitempty"`
	// Failed is the error of the last attempt at the step.
	Failed string `json:"failed,omitempty"`
	// Replace is an unfinished manual replacement: the old voter and the new one.
	Replace []string `json:"replace,omitempty"`
}

// ReconcileArgs are the arguments of [Reconcile].
type ReconcileArgs struct {
	ID     string
	Action string // "pause" or "resume"
}

// AddGroupsArgs are the arguments of [AddGroups].
type AddGroupsArgs struct {
	ID     string
	Region string
	Count  int
	// Survive, Allow and Forbid are the policy of the groups, as in RuleInfo.
	Survive string   `arg:"key=survive"`
	Allow   []string `arg:"key=allow"`
	Forbid  []string `arg:"key=forbid"`
}

// AddedInfo is one group in the result of [AddGroups].
type AddedInfo struct {
	ID     uint32   `json:"id"`
	Region string   `json:"region"`
	Voters []string `json:"voters"`
	// Survive, Allow and Forbid are as in RuleInfo.
	Survive string   `json:"survive"`
	Allow   []string `json:"allow,omitempty"`
	Forbid  []string `json:"forbid,omitempty"`
	// UnderReplicated says why the policy cannot be met now.
	UnderReplicated string `json:"under_replicated,omitempty"`
}

// RulesArgs are the arguments of [Rules].
type RulesArgs struct {
	App string
}

// PutRuleArgs are the arguments of [PutRule].
type PutRuleArgs struct {
	ID      string
	App     string
	Pattern string
	Homes   string // regions, separated by commas
	First   bool   `arg:"flag=first"` // puts a new rule before all others
	// FewerCopies accepts that older rooms no longer survive the failure of a node once they have moved.
	FewerCopies bool `arg:"flag=fewer-copies"`
	// Exception accepts that one rule lets rooms of another, a residency rule, be stored where that forbids it.
	Exception bool `arg:"flag=exception"`
	// The remaining fields are as in RuleInfo.
	Transit bool     `arg:"flag=transit"`
	Survive string   `arg:"key=survive"`
	Allow   []string `arg:"key=allow"`
	Forbid  []string `arg:"key=forbid"`
}

// DeleteRuleArgs are the arguments of [DeleteRule].
type DeleteRuleArgs struct {
	ID      string
	App     string
	Pattern string
	// FewerCopies is as in PutRuleArgs, for the rooms to which a residency rule then applies.
	FewerCopies bool `arg:"flag=fewer-copies"`
}

// RuleInfo is one row of the result of [Rules]: an app's rules in the order in which
// they are tried, then a row without a pattern for the app's home regions.
type RuleInfo struct {
	App     string   `json:"app"`
	Pattern string   `json:"pattern"`
	Homes   []string `json:"homes"`
	// Survive is the failure that the rooms tolerate: node, region or none.
	// Allow and Forbid are the regions that may, or must not, store them.
	Survive string   `json:"survive"`
	Allow   []string `json:"allow,omitempty"`
	Forbid  []string `json:"forbid,omitempty"`
	// Transit lets clients connect through regions that must not store the rooms.
	Transit bool `json:"transit,omitzero"`
}

package directory

import "slices"

// Level is a cluster feature level. A command, record or rule that older
// releases would misread is used only once the cluster has reached its level.
type Level uint32

// The feature levels.
const (
	// LevelInitial is release 0.1.0.
	LevelInitial Level = iota
	// LevelChat adds inboxes, scheduled messages, retention, erasure and imported history.
	LevelChat
	// LevelConsumers adds named consumers of room logs, and stores the level in the directory.
	LevelConsumers
	// LevelLifecycle adds app IDs, and the records and rules that make revocation, deletion and
	// restore complete.
	LevelLifecycle
	// LevelDerivedLists derives conversation lists from rooms, so that a message updates no inbox.
	LevelDerivedLists
	// LevelRelease05 has the replicated rules that release 0.5.0 added.
	LevelRelease05
	// LevelRelease06 has the replicated rules that release 0.6.0 added.
	LevelRelease06
	// LevelRelease07 has the replicated rules that release 0.7.0 added.
	LevelRelease07
	// LevelRelease08 is for all replicated rules that release 0.8.0 adds.
	LevelRelease08

	// MaxLevel is the highest level that this release supports. It rises with a level's first rule.
	MaxLevel = LevelRelease08
)

// LevelRaise is the change that raises the cluster's feature level to To.
type LevelRaise struct {
	To Level `json:"to"`
	// Version is the directory version whose nodes were checked. The change is
	// refused in any other version, because an older node may have joined.
	Version uint64 `json:"version"`
	// Spread makes [State.Spread] true. It is set for a new cluster, and needs a To of LevelRelease06.
	Spread bool `json:"spread,omitzero"`
}

// Level returns the stored feature level. It is 0 until the cluster reaches
// LevelConsumers, because earlier releases cannot read a stored level.
func (s *State) Level() Level { return s.level }

// Level returns the feature level that a cluster needs before c may be proposed.
func (c Change) Level() Level {
	switch d := documentOf(c); {
	case c.PutHook.Hook.needsLevel8(), slices.ContainsFunc(c.PutApp.Hooks, Hook.needsLevel8),
		slices.ContainsFunc(c.ReplaceApp.App.Hooks, Hook.needsLevel8):
		return LevelRelease08
	case c.SetApp.needsLevel8(), c.PutApp.needsLevel8(), c.ReplaceApp.App.needsLevel8():
		return LevelRelease08
	case d.Op == opLendersSet, d.Op == opRehearsal:
		return LevelRelease07
	case c.PutRule.Rule.ForHomes, c.SetApp.GuestSearch != "", c.PutApp.needsLevel7(), c.ReplaceApp.App.needsLevel7():
		return LevelRelease07
	case d.Op == opRegionClose, d.Op == opRegionOpen, d.Op == opSpread, d.Op == opGroupChoose, slices.ContainsFunc(c.AddGroups, Group.needsLevel6):
		return LevelRelease06
	case c.SetApp.needsLevel5(), c.PutApp.needsLevel5(), c.ReplaceApp.App.needsLevel5(), d.Op == opRecoveryConfirm:
		return LevelRelease05
	case c.PutSite.Limited, c.SetHomes.InInboxes, d.Op == opSuspend:
		return LevelDerivedLists
	case c.SetApp.needsLevel4(), c.PutApp.needsLevel4(), c.ReplaceApp.App.needsLevel4():
		return LevelDerivedLists
	case d.V >= 8:
		return LevelLifecycle
	case d.V == 7 && d.Op != opLevelRaise:
		return LevelConsumers
	}
	return LevelInitial
}

func (s Settings) needsLevel4() bool { return s.LinkPreviews || s.Calls || s.TURNURLs != "" }

func (s Settings) needsLevel5() bool {
	forTeams := s.DefaultRooms != "" || s.UserInvites || s.TeamDomain != ""
	setByNodes := s.RevocationLog || s.KeptSignIns || s.BeforeSendFunctions != ""
	forLocality := s.Locality || s.AnyRegion
	forEncryption := s.E2EE || s.E2EEUsed
	return forTeams || setByNodes || forLocality || forEncryption || s.Quota.needsLevel5()
}

func (a App) needsLevel7() bool {
	return a.GuestSearch != "" || slices.ContainsFunc(a.Rules, func(r Rule) bool { return r.ForHomes })
}

func (s Settings) needsLevel8() bool {
	return s.Unsealed || s.Confining != "" || s.UserSearch == SearchByUsersAlways || s.NoEarlyDelivery
}

// needsFormat7 reports whether the app has a setting that releases below
// LevelConsumers cannot read.
func (a App) needsFormat7() bool {
	return a.ChatPage || a.ReservedRooms != "" || a.StoreVersion != "" || slices.ContainsFunc(a.Hooks, func(h Hook) bool { return h.Stored }) ||
		a.hasAppOrigin() || a.hasAudienceClaim() || a.hasDisabledHook() || a.StreamUnchecked || a.Quota.Tokens > 0 ||
		a.UserSearch != "" || a.LockProfiles || a.IgnoreProfileClaims ||
		a.Quota.FunctionCalls > 0 || a.Quota.FunctionSteps > 0 || a.Quota.FunctionMemory > 0
}

// needsFormat8 reports whether the app has a field that releases below LevelLifecycle cannot read.
func (a App) needsFormat8() bool {
	return a.ID != "" || a.Restoring != "" || a.hasKeyHistory() || a.Quota.hasUserLimits()
}

func (s *State) raiseLevel(r LevelRaise) *Refusal {
	switch {
	case r.To > MaxLevel:
		return newerLevel(r.To)
	case r.To < LevelConsumers:
		return refuse(CodeBadRequest, "feature level %d cannot be stored: the lowest is %d", r.To, LevelConsumers)
	case r.To <= s.level:
		return nil
	case r.Version != s.version:
		return refuse(CodeConflict, "feature level %d was checked at directory version %d, but the version is %d", r.To, r.Version, s.version)
	}
	s.level, s.spread = r.To, s.spread || r.Spread
	return nil
}

func newerLevel(l Level) *Refusal {
	return refuse(CodeNewerFormat, "the cluster is at feature level %d, and this release supports up to %d: upgrade this node", l, MaxLevel)
}

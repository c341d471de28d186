package sitegate

import (
	"maps"
	"slices"
	"strings"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
)

// rules has the operations that may cross a site's uplink. All others are refused.
var rules = byName(appRules, usageRules, membershipRules, operatorRules)

// appRules serve the features of the site's apps.
var appRules = []rule{
	ofApp(peerop.Blocked, bothWays),
	ofApp(peerop.SyncCall, bothWays),
	ofApp(peerop.SyncGroupCall, bothWays),
	ofApp(peerop.MemberRooms, bothWays),
	ofApp(peerop.ListedRooms, bothWays),
	ofApp(peerop.DeriveEntries, bothWays),
	ofApp(peerop.MemberStates, bothWays),
	always(peerop.AwaitChanges, bothWays), // it returns only rooms that the caller has named in DeriveEntries
	ofApp(peerop.Profiles, bothWays),
	ofApp(peerop.ScanUsers, bothWays),
	ofApp(peerop.UserOnline, bothWays),
	ofApp(peerop.ConnectedUsers, bothWays),
	ofApp(peerop.Rooms, bothWays),
	ofApp(peerop.FindRooms, bothWays),
	ofApp(peerop.Channels, bothWays),
	ofApp(peerop.IncomingChanged, bothWays),
	ofApp(peerop.ShowRoom, bothWays),
	ofApp(peerop.Reactions, bothWays),
	ofApp(peerop.RoomPeople, bothWays),
	ofApp(peerop.E2EERoom, bothWays),
	ofApp(peerop.E2EEDevices, bothWays),
	ofApp(peerop.SearchInbox, bothWays),
	ofApp(peerop.Carries, bothWays),
	ofApp(peerop.RoomTraffic, bothWays),
	ofApp(peerop.EraseUser, bothWays),
	ofApp(peerop.EraseInRoom, bothWays),
	ofApp(peerop.HandOverRooms, bothWays),
	ofApp(peerop.ForgetUser, fromSite),
	ofApp(peerop.StoreHomes, fromSite),
	ofApp(peerop.FollowHomes, fromSite),
	ofApp(peerop.HasLogin, fromSite),
	ofApp(peerop.StartLogin, fromSite),
	ofApp(peerop.FinishLogin, fromSite),
	ofApp(peerop.BindLogin, fromSite),
	ofApp(peerop.RefreshLogin, fromSite),
	ofApp(peerop.SendMail, bothWays),
	ofApp(peerop.TryRelay, toSite),
	ofApp(peerop.EraseFiles, bothWays),
	ofApp(peerop.LocateFile, bothWays),
	ofApp(peerop.FileRooms, bothWays),
	ofApp(peerop.LinkFile, bothWays),
	ofApp(peerop.FindFileReference, bothWays),
	ofApp(peerop.ListFiles, bothWays),
	ofApp(peerop.DeleteUnusedFile, bothWays),
	ofApp(peerop.MayUpload, bothWays),
	ofApp(peerop.HookChanged, bothWays),
	ofApp(peerop.HookStats, bothWays),
	ofApp(peerop.ReplayHook, bothWays),
	ofApp(peerop.CheckBotURLs, bothWays),
	ofApp(peerop.BotsChanged, bothWays),
	ofApp(peerop.ApproveToolCall, bothWays),
	ofApp(peerop.UploadFunction, bothWays),
	ofApp(peerop.DeployFunction, bothWays),
	ofApp(peerop.WarmFunction, bothWays),
	ofApp(peerop.FunctionsChanged, bothWays),
	ofApp(peerop.CallFunction, bothWays),
	ofApp(peerop.FunctionLogs, bothWays),
	ofApp(peerop.FunctionFailures, bothWays),
	ofApp(peerop.ReplayFunction, bothWays),
	ofApp(peerop.PushConfigured, bothWays),
	ofApp(peerop.ReleaseDevice, bothWays),
	ofApp(peerop.HandOverAlerts, bothWays),
	ofApp(peerop.HandOverMissed, bothWays),
	ofApp(peerop.PushResults, bothWays),
	ofApp(peerop.ClaimUsers, fromSite),
	ofApp(peerop.HomeOfUser, fromSite),
	ofApp(peerop.SiteAccess, bothWays),
	ofApp(peerop.RevocationPage, fromSite),
	ofApp(peerop.AppendRevocations, fromSite),
	allow(peerop.SearchGroup, bothWays, func(s scope, a peerop.SearchGroupArgs, _ direction) bool {
		return s.reaches(a.Request.App, a.Request.Group)
	}),
	allow(peerop.DisconnectUser, bothWays, func(s scope, a peerop.DisconnectUserArgs, _ direction) bool {
		// This node stores it under its ID, which must not be one that other changes will need.
		return s.hasApp(a.Revocation.App) && !strings.Contains(a.Revocation.ID, "/")
	}),
	// A site moves only the state of functions, which follows its room.
	allow(admin.MoveRoom, bothWays, func(s scope, a admin.MoveRoomArgs, d direction) bool {
		_, companion := room.CompanionOf(a.Room)
		return s.hasApp(a.App) && (d == toSite || companion)
	}),
	allow(peerop.Leader, bothWays, func(_ scope, a peerop.LeaderArgs, _ direction) bool { return a.Group != 0 }),
	allow(peerop.Spread, bothWays, func(_ scope, a peerop.SpreadArgs, _ direction) bool { return a.Group != 0 }),
}

// usageRules serve quotas, usage reports and the site's load history.
var usageRules = []rule{
	allow(peerop.ReportUserUse, bothWays, func(s scope, a peerop.ReportUserUseArgs, _ direction) bool {
		return every(a.Users, func(u peerop.UserUse) bool { return s.hasApp(u.App) })
	}),
	allow(peerop.ReportDemand, fromSite, func(s scope, a peerop.ReportDemandArgs, _ direction) bool {
		return every(slices.Collect(maps.Keys(a.Apps)), s.hasApp)
	}),
	allow(peerop.StoreUsage, fromSite, func(s scope, a peerop.StoreUsageArgs, _ direction) bool { return every(a.Records, s.hasUsage) }),
	allow(peerop.Usage, bothWays, func(s scope, a peerop.UsageArgs, d direction) bool {
		return s.hasApp(a.App) || a.App == "" && d == toSite
	}, rows(scope.mayReportUsage)),
	ofRegion(peerop.AppendLoad, bothWays),
	ofRegion(peerop.LoadChecksums, bothWays),
	ofRegion(peerop.ExchangeLoad, bothWays),
}

// membershipRules keep the site in the cluster. Their handlers answer according to the caller.
var membershipRules = []rule{
	always(peerop.Node, bothWays),
	always(peerop.Level, bothWays),
	always(peerop.SiteDirectory, fromSite),
	allow(peerop.SiteChange, fromSite, scope.mayChange),
	always(peerop.Keyring, fromSite),
	always(peerop.SecretHere, toSite),
	always(peerop.Sign, fromSite),
	allow(peerop.Enroll, fromSite, func(s scope, a peerop.EnrollArgs, _ direction) bool {
		return s.isRegion(a.Request.Region) && (!a.Request.Renew || s.hasNode(a.Request.Node))
	}),
}

// operatorRules let operators inspect and manage a site from an ordinary node.
var operatorRules = []rule{
	ofApp(peerop.HeldRooms, toSite),
	ofApp(peerop.DelegateRooms, toSite),
	ofApp(peerop.GroupsWithApp, toSite, rows(scope.hasGroup)),
	ofApp(peerop.RemoveErasedMember, toSite),
	ofApp(peerop.CutOfErasure, toSite),
	ofApp(peerop.Reencrypt, toSite),
	ofApp(peerop.ReencryptNode, toSite),
	ofApp(peerop.Path, toSite),
	ofGroup(admin.ExplainGroup, bothWays),
	ofGroup(admin.MoveLeader, toSite),
	ofGroup(admin.ReplaceReplica, toSite),
	ofGroup(admin.CancelReplacement, toSite),
	ofGroup(peerop.ExportReplica, toSite),
	ofGroup(peerop.RoomDigests, bothWays), // a replacement node asks before it joins a recovered group
	ofGroup(peerop.MessageID, toSite),
	ofGroup(peerop.DisplacedRooms, toSite, trimDisplaced),
	ofGroup(peerop.MovedRooms, toSite, trimMoved),
	ofGroup(peerop.Survivors, toSite, rows(func(s scope, r admin.Survivor) bool { return r.Node == s.node })),
	ofRegion(peerop.Forecast, toSite),
	ofRegion(peerop.LoadHistory, toSite),
	ofRegion(peerop.ImportLoad, toSite),
	always(peerop.Drain, toSite),
	always(peerop.DrainProgress, toSite),
	always(peerop.AvoidLeader, toSite),
	always(peerop.LinkStats, toSite),
	always(peerop.Health, toSite, trimHealth),
	always(peerop.AuditFiles, toSite, trimFileAudit),
	always(peerop.PurgeProgress, toSite, trimPurges),
	always(peerop.Groups, toSite, rows(func(s scope, g admin.GroupInfo) bool { return s.hasGroup(g.ID) })),
	always(peerop.Links, toSite, rows(func(s scope, l admin.LinkInfo) bool { return l.From == s.node })),
	always(peerop.Check, toSite, rows(func(s scope, c admin.CheckInfo) bool { return c.Node == s.node })),
	always(peerop.Overview, toSite, rows(func(s scope, o peerop.NodeOverview) bool { return o.Node == s.node })),
	always(peerop.Pending, toSite, rows(func(s scope, p admin.PendingInfo) bool { return p.Node == s.node && s.hasApp(p.App) })),
	always(peerop.ScrubProgress, toSite, rows(func(s scope, p admin.ScrubbedInfo) bool { return p.Node == s.node && s.hasGroup(p.Group) })),
	always(peerop.RecoveredFiles, toSite, rows(func(s scope, f admin.RecoveredInfo) bool { return f.Node == s.node && s.hasGroup(f.Group) })),
	always(peerop.Trace, toSite, rows(func(s scope, h admin.TraceHop) bool { return h.Node == s.node && (h.App == "" || s.hasApp(h.App)) })),
	// The request names no app, so any other room might be another app's.
	allow(peerop.Traces, toSite, func(s scope, a admin.TracesArgs, _ direction) bool {
		return a.Room == "" || strings.HasPrefix(a.Room, s.site.Name+"/")
	}, rows(func(s scope, t admin.TraceInfo) bool { return t.Node == s.node && s.hasApp(t.App) })),
}

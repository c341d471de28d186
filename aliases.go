package starling

import (
	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/configerr"
	"github.com/starling-im/starling/internal/core/dirsync"
	"github.com/starling-im/starling/internal/core/tracing"
	"github.com/starling-im/starling/internal/gateway/adminsocket"
	"github.com/starling-im/starling/internal/gateway/httpserver"
	"github.com/starling-im/starling/internal/ops/drain"
	"github.com/starling-im/starling/internal/ops/pki"
	"github.com/starling-im/starling/internal/ops/recovery"
	"github.com/starling-im/starling/internal/ops/status"
)

type (
	// Bootstrap is the answer to GET /v1/bootstrap: what a client needs to open a session.
	Bootstrap = httpserver.Bootstrap
	// BootstrapLimits are the limits of a session.
	BootstrapLimits = httpserver.BootstrapLimits
	// ConfigError names an invalid configuration field and the problem with it.
	ConfigError = configerr.Error
	// Local is the answer to GET /v1/local on the admin socket.
	Local = adminsocket.Local
	// NewRegion is the body of PUT /v1/region on the admin socket.
	NewRegion = pki.NewRegion
	// Recovered is an event that only a lost replica had: one line of a file in RecoveredFolder.
	Recovered = recovery.Recovered
	// Stats are a node's own statistics.
	Stats = status.Stats
	// Traced is one trace's hops on this node.
	Traced = tracing.Traced
	// Transport is a way for a browser to connect to a node.
	Transport = httpserver.Transport
)

// Files and folders in a node's data folder.
const (
	AdminSocket     = adminsocket.File         // whoever can open it has full control of the cluster
	DirectoryFile   = dirsync.File             // the copy of the directory
	LeftFile        = drain.LeftFile           // marks a decommissioned node
	RecoveredFolder = recovery.RecoveredFolder // events that only a lost replica had
	SignerFolder    = pki.SignerFolder         // authorities of the regions that the node signs for
)

// Results of operations. Package admin documents them.
type (
	AddedInfo        = admin.AddedInfo
	AdoptedInfo      = admin.AdoptedInfo
	AdviceInfo       = admin.AdviceInfo
	AppInfo          = admin.AppInfo
	AppTokenInfo     = admin.AppTokenInfo
	CheckInfo        = admin.CheckInfo
	DisconnectedInfo = admin.DisconnectedInfo
	DoubtInfo        = admin.DoubtInfo
	DrainInfo        = admin.DrainInfo
	Enrolled         = admin.Enrolled
	Enrollment       = admin.Enrollment
	ErasedInfo       = admin.ErasedInfo
	ErasedUser       = admin.ErasedUser
	FileInfo         = admin.FileInfo
	ForgottenInfo    = admin.ForgottenInfo
	GroupInfo        = admin.GroupInfo
	GroupOverview    = admin.GroupOverview
	GroupPlan        = admin.GroupPlan
	HomeInfo         = admin.HomeInfo
	HookInfo         = admin.HookInfo
	HookTest         = admin.HookTest
	HopInfo          = admin.HopInfo
	IssuerInfo       = admin.IssuerInfo
	KeyInfo          = admin.KeyInfo
	KeysInfo         = admin.KeysInfo
	LinkFacts        = admin.LinkFacts
	LinkInfo         = admin.LinkInfo
	LinkOverview     = admin.LinkOverview
	MemberInfo       = admin.MemberInfo
	NodeHere         = admin.NodeHere
	NodeInfo         = admin.NodeInfo
	NodeLoad         = admin.NodeLoad
	NodeOverview     = admin.NodeOverview
	Overview         = admin.Overview
	PathInfo         = admin.PathInfo
	PendingInfo      = admin.PendingInfo
	PeopleInfo       = admin.PeopleInfo
	PersonInfo       = admin.PersonInfo
	ReactionInfo     = admin.ReactionInfo
	ReaderInfo       = admin.ReaderInfo
	RecoverInfo      = admin.RecoverInfo
	RecoveredInfo    = admin.RecoveredInfo
	RemovedInfo      = admin.RemovedInfo
	ReplayInfo       = admin.ReplayInfo
	ReplicaInfo      = admin.ReplicaInfo
	ReportInfo       = admin.ReportInfo
	ReportsInfo      = admin.ReportsInfo
	ResealedInfo     = admin.ResealedInfo
	RoomInfo         = admin.RoomInfo
	RoomMove         = admin.RoomMove
	RoomPlan         = admin.RoomPlan
	RoomShown        = admin.RoomShown
	RuleInfo         = admin.RuleInfo
	ScrubbedInfo     = admin.ScrubbedInfo
	SettingInfo      = admin.SettingInfo
	SettleInfo       = admin.SettleInfo
	Survivor         = admin.Survivor
	TokenInfo        = admin.TokenInfo
	TraceHop         = admin.TraceHop
	TraceInfo        = admin.TraceInfo
	TripInfo         = admin.TripInfo
	UploadInfo       = admin.UploadInfo
	UsageInfo        = admin.UsageInfo
)

// Stages of a drain, and hops of a trace. Package admin documents them.
const (
	StageServing  = admin.StageServing
	StageReplicas = admin.StageReplicas
	StageLeads    = admin.StageLeads
	StageClients  = admin.StageClients
	StageLinks    = admin.StageLinks
	StageLeft     = admin.StageLeft
	HopEdge       = admin.HopEdge
	HopKeep       = admin.HopKeep
	HopPropose    = admin.HopPropose
	HopApply      = admin.HopApply
	HopRelay      = admin.HopRelay
	HopWrite      = admin.HopWrite
	HopAck        = admin.HopAck
)

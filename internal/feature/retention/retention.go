package retention

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/access"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/consumers"
	"github.com/starling-im/starling/internal/core/dirsync"
	"github.com/starling-im/starling/internal/core/index"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/revocations"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/feature/function"
	"github.com/starling-im/starling/internal/feature/handover"
	"github.com/starling-im/starling/internal/feature/inbox"
	"github.com/starling-im/starling/internal/feature/retention/cutlog"
	"github.com/starling-im/starling/internal/feature/retention/erasurelog"
	"github.com/starling-im/starling/internal/feature/rooms"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/tasks"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Config lists what a Service needs.
type Config struct {
	Cluster     *cluster.Cluster
	Revocations *revocations.Mirror
	Registry    *query.Registry
	Replicas    *replica.Replicas
	Index       *index.Index
	Keys        *replica.Keys
	Router      *router.Router
	Directory   *dirsync.Directory
	Consumers   *consumers.Set
	Tasks       *tasks.Group
	Log         *slog.Logger

	// ExpediteDiscard is migration.Service.ExpediteDiscard.
	ExpediteDiscard func(group uint32, id room.ID)
	// Fanout reports whether inboxes have received a room's events.
	Fanout *inbox.Fanout
	// Rooms keeps open abuse reports from expiring.
	Rooms *rooms.Service
	// EndAccess is access.Service.End.
	EndAccess func(ctx context.Context, e *access.Ending) error
	// Handover gives new owners to the rooms of an erased user.
	Handover *handover.Service
	// Functions removes an erased user's content from the records of functions.
	Functions *function.Service
	Scheduler Scheduler
	Profiles  Profiles

	// ScanSpeedup divides the expiry interval and the scrub delay, for tests. Zero means 1.
	ScanSpeedup int
}

// Scheduler is the part of inbox.Service that reports scheduled messages, whose authors may be erased.
type Scheduler interface {
	OnDue(func(c *room.Command, scheduled int64))
}

// Profiles is the part of profile.Service that lets an erasure precede the changes that have waited.
type Profiles interface {
	BeforeWaitingChanges(func(ctx context.Context, app, user string) error)
}

// Service expires, erases, purges and re-encrypts the data on one node.
type Service struct {
	cfg        Config
	forgetting forgetJobs
	recent     recentErasures
	log        *erasurelog.Reader
	arrived    arrivals
	site       siteSends
	cuts       cuts
	open       sync.Map // *openErasures by app
	backlogs   sync.Map // backlog by app

	reencrypting reencryptJobs
	localErasure localErasure
	purges       []func(context.Context) ([]string, error) // see BeforeConfirmingPurge

	nextWeeklyCheck time.Time // belongs to runScrubs
}

// New returns a Service and registers its operations.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg, log: erasurelog.NewReader(cfg.Router, cfg.Cluster.PageBytes)}
	s.site.tokens, s.site.apps = map[appUser]newestToken{}, map[string]*appSends{}
	s.cuts.log.Users = map[cutlog.User]cutlog.Issues{}
	s.cuts.unstored, s.cuts.stored = map[cutlog.User]bool{}, map[cutlog.User]bool{}
	s.reencrypting.apps = map[string]*reencryptJob{}
	reg := cfg.Registry
	query.AtLeader(reg, admin.EraseUser, peerop.EraseUser, func(a admin.EraseUserArgs) (string, uint32) { return a.App, a.Group }, s.eraseUser)
	query.Handle(reg, peerop.RemoveErasedMember, s.removeErasedMember)
	query.Handle(reg, peerop.EraseInRoom, s.eraseInRoom)
	query.Handle(reg, peerop.CutOfErasure, s.cutOfErasure)
	query.Handle(reg, admin.RecordErasure, s.recordErasure)
	query.Handle(reg, admin.Erasures, s.erasures)
	query.Handle(reg, admin.ForgetUser, s.forgetUser)
	query.Handle(reg, peerop.ForgetUser, s.forgetUserHere)
	query.Handle(reg, admin.DeleteApp, s.deleteApp)
	query.Handle(reg, admin.AppDeletions, s.listDeletions)
	query.Handle(reg, peerop.PurgeProgress, s.localPurges)
	query.Handle(reg, peerop.HeldRooms, s.heldRooms)
	query.Handle(reg, peerop.GroupsWithApp, s.groupsWithApp)
	query.Handle(reg, admin.Scrub, s.orderScrub)
	query.Handle(reg, admin.Disks, s.describeDisks)
	query.AllNodes(reg, admin.ScrubProgress, peerop.ScrubProgress, func(admin.NoArgs) []admin.ScrubbedInfo { return s.scrubProgress() }, nil)
	query.AtLeader(reg, admin.Reencrypt, peerop.Reencrypt, func(a admin.ReencryptArgs) (string, uint32) { return a.App, a.Group }, s.reencrypt)
	query.Handle(reg, admin.ReencryptNodes, s.reencryptNodes)
	query.Handle(reg, peerop.ReencryptNode, s.reencryptNode)
	cfg.Cluster.OnAppEnded(s.reencrypting.endApp)
	cfg.Directory.Watch(dirsync.Watcher{Before: s.recordMovedRoom, After: s.directoryChanged})
	cfg.Revocations.OnChange(s.logChanged)
	cfg.Consumers.Add(consumers.Consumer{
		Name: finishConsumer, Visit: s.finishErasures, Timeout: consumers.NoTimeout, MaxConcurrent: maxConcurrentFinishes, WaitsForRestore: true,
		RunsInRehearsal: true,
		Wants:           func(directory.App, *room.Command) bool { return false }, // appendRecord marks its commands
	})
	cfg.Replicas.Observe(replica.Observer{Moved: s.arrived.add})
	cfg.Index.AddTagger(tagForRetention)
	cfg.Router.CheckPendingWith(s.checkPending)
	cfg.Scheduler.OnDue(s.NoteAuthorized)
	cfg.Profiles.BeforeWaitingChanges(s.RemoveErasedInbox)
	cfg.Cluster.OnAppEnded(s.forgetting.endApp)
	cfg.Cluster.OnAppEnded(func(app string) { s.open.Delete(app); s.backlogs.Delete(app) })
	cfg.Cluster.OnAppPurge(s.purgeSiteSends)
	cfg.Cluster.OnAppPurge(s.scheduleLocalScrub)
	cfg.Cluster.ReportRemains("local records", s.hasLocalRecords)
	return s
}

// Run expires messages and scrubs the disk until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	var loops sync.WaitGroup
	loops.Go(func() { s.runExpiry(ctx) })
	loops.Go(func() { s.runScrubs(ctx) })
	loops.Go(func() { s.runAppPurges(ctx) })
	loops.Go(func() { s.runSiteSends(ctx) })
	loops.Go(func() { s.runCuts(ctx) })
	loops.Wait()
	return nil
}

// scaled applies Config.ScanSpeedup to d.
func (s *Service) scaled(d time.Duration) time.Duration {
	return d / time.Duration(max(1, s.cfg.ScanSpeedup))
}

// stepDuration is how long one call of a stepwise operation keeps working.
const stepDuration = 5 * time.Second

// errEndStep, from a visit, ends a step after that room.
var errEndStep = errors.New("the step has ended")

// scanStep calls visit for the rooms of an app in a group, starting after the named room, for
// about stepDuration. It returns the room after which to continue, or "" if all were visited.
// With tags, it leaves out the rooms that have none of them.
func (s *Service) scanStep(ctx context.Context, group uint32, app, after string, visit func(room.Info) error, tags ...index.Tag) (next string, err error) {
	if app == "" { // the scan would cover all apps
		return "", wire.Errorf(wire.CodeBadRequest, "the app name is empty")
	}
	deadline := time.Now().Add(stepDuration)
	err = s.cfg.Index.ScanRooms(ctx, group, index.Selection{App: app, After: after, Tags: tags}, func(rooms []room.Info) (bool, error) {
		for _, info := range rooms {
			err := visit(info)
			if err != nil && err != errEndStep {
				return false, err
			}
			if err == errEndStep || time.Now().After(deadline) {
				next = info.ID.Room
				return false, nil
			}
		}
		return true, nil
	})
	return next, err
}

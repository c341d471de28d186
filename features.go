package starling

import (
	"context"
	"net/http"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/hook"
	"github.com/starling-im/starling/internal/core/access"
	"github.com/starling-im/starling/internal/core/outgoing"
	"github.com/starling-im/starling/internal/core/peer"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/feature/attachment"
	"github.com/starling-im/starling/internal/feature/block"
	"github.com/starling-im/starling/internal/feature/bot"
	"github.com/starling-im/starling/internal/feature/bot/catalog"
	"github.com/starling-im/starling/internal/feature/call"
	"github.com/starling-im/starling/internal/feature/channels"
	"github.com/starling-im/starling/internal/feature/conversations"
	"github.com/starling-im/starling/internal/feature/e2ee"
	"github.com/starling-im/starling/internal/feature/e2eebackup"
	"github.com/starling-im/starling/internal/feature/email"
	"github.com/starling-im/starling/internal/feature/external"
	"github.com/starling-im/starling/internal/feature/filter"
	"github.com/starling-im/starling/internal/feature/forward"
	"github.com/starling-im/starling/internal/feature/function"
	"github.com/starling-im/starling/internal/feature/function/deploy"
	"github.com/starling-im/starling/internal/feature/handover"
	"github.com/starling-im/starling/internal/feature/home"
	"github.com/starling-im/starling/internal/feature/home/localstore"
	"github.com/starling-im/starling/internal/feature/inbox"
	"github.com/starling-im/starling/internal/feature/incoming"
	"github.com/starling-im/starling/internal/feature/knowledge"
	"github.com/starling-im/starling/internal/feature/limited"
	"github.com/starling-im/starling/internal/feature/linkpreview"
	"github.com/starling-im/starling/internal/feature/missed"
	"github.com/starling-im/starling/internal/feature/moderation"
	"github.com/starling-im/starling/internal/feature/offline"
	"github.com/starling-im/starling/internal/feature/online"
	"github.com/starling-im/starling/internal/feature/profile"
	"github.com/starling-im/starling/internal/feature/push"
	"github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/feature/push/setup"
	"github.com/starling-im/starling/internal/feature/retention"
	"github.com/starling-im/starling/internal/feature/rooms"
	"github.com/starling-im/starling/internal/feature/saved"
	"github.com/starling-im/starling/internal/feature/search"
	"github.com/starling-im/starling/internal/feature/search/scan"
	"github.com/starling-im/starling/internal/feature/signin"
	"github.com/starling-im/starling/internal/feature/sso"
	"github.com/starling-im/starling/internal/feature/team"
	"github.com/starling-im/starling/internal/feature/tenant"
	"github.com/starling-im/starling/internal/feature/usage"
	"github.com/starling-im/starling/internal/feature/webhook"
	"github.com/starling-im/starling/mesh"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// preSendSteps lists the steps that a client's command passes before it is proposed, in order.
func (a *assembly) preSendSteps() []router.Step {
	return []router.Step{
		// These three come first, so that a refused command causes no work.
		a.moderation.PreSend(),
		{Name: "space", Plan: func(c room.Command) (router.Plan, error) {
			return router.Plan{Command: c}, a.space.AdmitSend(&c, a.router.LikelyGroup)
		}},
		a.usage.Users().PreSend(a.router),
		// Before any step reads a room for an external user, or passes their text on.
		a.external.PreSend(),
		// Plain text for an encrypted room must not reach the steps that pass it on.
		a.e2ee.PreSend(),
		// Imported history waits for the erasure of its author.
		a.retention.PreSend(),
		// Early, so that the other steps treat the copy of a forwarded message like any message.
		a.forwards.PreSend(),
		// Filters, beforeSend functions and pre-send hooks may rewrite or reject the content.
		a.webhooks.PreSend(),
		// A channel's name is checked as it will be stored.
		a.channels.PreSend(),
		// Linking a file gives the room access to it, so it must see only the approved content.
		a.attachments.PreSend(),
		// Mutes also cover invitations, and the text of joins and leaves.
		a.blocks.MuteStep(),
		// Block lists are read after the other slow steps, so a block made during those counts.
		a.blocks.PreSend(),
		// A site remembers the read markers of users whose inbox is elsewhere.
		a.inbox.PreSend(),
		// Last, because bots, functions and push choose by the command as it will be stored.
		a.consumers.PreSend(),
	}
}

// wrapForTests applies a test's WrapPreSend, if there is one.
func (a *assembly) wrapForTests(steps []router.Step) []router.Step {
	if wrap := a.hooks.WrapPreSend; wrap != nil {
		for i := range steps {
			steps[i] = wrap(steps[i])
		}
	}
	return steps
}

// countFanOut connects the hub to the meter, which is built later.
func (a *assembly) countFanOut(id room.ID, event []byte, clients int) {
	a.usage.CountFanOut(id, event, clients)
}

// buildFeatures builds the features in the order that ARCHITECTURE.md shows. Each uses only earlier ones.
func (a *assembly) buildFeatures() error {
	a.usage = add(a, usage.New(usage.Config{
		Cluster: a.cluster, Registry: a.registry, Replicas: a.replicas, Admission: a.admission, Log: a.log,
		Keyring: a.keyring, NoUserDefaults: a.cfg.Limits == Bench, StoragePause: a.hooks.StoragePause,
		Connections: func() map[string]int { return a.door.Apps() },
	}))
	a.buildModeration()
	a.local = add(a, localstore.New(localstore.Config{Cluster: a.cluster, Replicas: a.replicas, Keys: a.keys, Router: a.router}))
	a.homes = add(a, home.New(home.Config{
		Cluster: a.cluster, Revocations: a.revocations, Registry: a.registry, Directory: a.directory, Replicas: a.replicas, Router: a.router, Consumers: a.consumers,
		Local: a.local, Log: a.log,
	}))
	a.buildLimited()
	a.buildE2EE()
	if err := a.buildAttachments(); err != nil {
		return err
	}
	e2eebackup.Register(e2eebackup.Config{
		Cluster: a.cluster, Registry: a.registry, Router: a.router, Usage: a.usage, Encryption: a.e2ee, Files: a.attachments,
	})
	a.buildFunctions()
	a.filters = filter.New(filter.Config{Cluster: a.cluster, Registry: a.registry, Store: a.store, Functions: a.functions})
	a.profiles = add(a, profile.New(profile.Config{
		Cluster: a.cluster, Revocations: a.revocations, Registry: a.registry, Replicas: a.replicas, Keys: a.keys, Router: a.router, Tasks: &a.tasks, Log: a.log,
		Files: a.attachments, Bots: a.access, Filters: a.filters, Usage: a.usage, Directory: a.directory, Local: a.local,
		Keyring: a.keyring, NoRateLimits: a.cfg.Limits == Bench, External: a.access,
	}))
	a.buildBots()
	a.lists = add(a, conversations.New(conversations.Config{
		Cluster: a.cluster, Registry: a.registry, Replicas: a.replicas, Keys: a.keys, Router: a.router, Tasks: &a.tasks,
		Pressure: a.pressure, MaySeeRoom: a.access.MaySeeRoom, IsExternal: a.access.IsExternal,
		Alerting: func(app string) bool { return a.fanout.Alerting(app) },
		Annotate: func(app string, group uint32, updates []room.Command) { a.fanout.Annotate(app, group, updates) },
	}))
	a.buildOnline()
	a.buildEmail()
	a.buildPush()
	a.buildMissed()
	a.buildWebhooks()
	a.buildTeam()
	a.buildSignIns()
	a.buildCalls()
	a.tenants = tenant.New(tenant.Config{
		Cluster: a.cluster, Revocations: a.revocations, Registry: a.registry, Directory: a.directory, Log: a.log,
		Access: a.access, SetTURN: a.calls.SetTURN,
		Sessions:   func(app, user string) int { return a.door.SessionsOf(app, user) },
		Disconnect: func(app string, match func(string) bool) int { return a.door.Disconnect(app, match) },
		Recheck:    func(app string) int { return a.door.Recheck(app) },
	})
	a.opens = append(a.opens, a.tenants.Open)
	a.sso = sso.New(sso.Config{
		Cluster: a.cluster, Registry: a.registry, Router: a.router, Directory: a.directory, Store: a.store, SignIns: a.signIns, Log: a.log,
		Transport: a.env.Transport, Outbound: a.outbound.Transport, Secret: a.keyring.Initial(), Access: a.access,
	})
	a.access.RegisterSources(access.Sources{
		Bots: a.bots, Guests: a.usage.Users(), Admins: a.team, SingleSignOn: a.sso, SignIns: a.signIns, External: a.external,
	})
	a.buildConversations()
	a.router.SetPreSend(a.wrapForTests(a.preSendSteps())...)
	return nil
}

func (a *assembly) buildModeration() {
	a.handover = add(a, handover.New(handover.Config{
		Cluster: a.cluster, Registry: a.registry, Replicas: a.replicas, Index: a.index, Router: a.router, Log: a.log,
		Suspended: a.revocations.Suspended, Access: a.access,
	}))
	a.moderation = moderation.New(moderation.Config{
		Cluster: a.cluster, Revocations: a.revocations, Registry: a.registry, Directory: a.directory, Log: a.log,
		End: a.access.End, Record: a.audit.Record,
	})
}

func (a *assembly) buildTeam() {
	a.team = add(a, team.New(team.Config{
		Cluster: a.cluster, Revocations: a.revocations, Registry: a.registry, Directory: a.directory, Router: a.router, Store: a.store, Usage: a.usage, Log: a.log,
		Filter: a.filters.Text, Record: a.audit.Record, Access: a.access, Known: a.profiles.Known,
		Deactivate: a.moderation.Deactivate,
	}))
	a.external = external.New(external.Config{
		Cluster: a.cluster, Revocations: a.revocations, Registry: a.registry, Directory: a.directory, Router: a.router,
		Index: a.index, Store: a.store, Tasks: &a.tasks, Log: a.log, Access: a.access, Team: a.team,
		Known: a.profiles.Known, Record: a.audit.Record, Recheck: func(app string) int { return a.door.Recheck(app) },
	})
}

func (a *assembly) buildSignIns() {
	a.signIns = add(a, signin.New(signin.Config{
		Cluster: a.cluster, Revocations: a.revocations, Registry: a.registry, Directory: a.directory, Router: a.router, Hub: a.hub, Keyring: a.keyring, Tasks: &a.tasks, Log: a.log,
		Homes: a.homes, Local: a.local, TokenLife: a.cfg.tokenLife(), ClaimLimited: a.homes.ClaimLimited, Access: a.access,
		Users: a.usage.Users(), Filter: a.filters.Text, Record: a.audit.Record, E2EE: a.e2ee,
		Team: a.team, Email: a.email,
	}))
}

func (a *assembly) buildE2EE() {
	a.e2ee = e2ee.New(e2ee.Config{
		Cluster: a.cluster, Revocations: a.revocations, Registry: a.registry, Replicas: a.replicas, Router: a.router, Consumers: a.consumers,
		Hub: a.hub, Tasks: &a.tasks, Usage: a.usage, NoRateLimits: a.cfg.Limits == Bench, Access: a.access,
	})
}

func (a *assembly) buildCalls() {
	a.calls = add(a, call.New(call.Config{
		Cluster: a.cluster, Access: a.access, Registry: a.registry, Replicas: a.replicas, Keys: a.keys, Router: a.router, Store: a.store, Tasks: &a.tasks, Log: a.log,
		Usage: a.usage, Address: a.cfg.callAddress(), Closed: func() error { return a.drain.Closed() },
		OfflineError: func() error { return a.peers.OfflineError(wire.CodeUnavailable) },
	}))
	add(a, a.calls.Relay())
}

func (a *assembly) buildLimited() {
	a.limited = limited.New(limited.Config{
		Cluster: a.cluster, Registry: a.registry, Replicas: a.replicas, Router: a.router, Tasks: &a.tasks, Log: a.log,
		Homes: a.homes, Nearest: a.upstream.Nearest,
		Reserved: a.access.IsBotOrGuest,
	})
	a.gate.SetUsers(a.limited)
}

func (a *assembly) buildAttachments() (err error) {
	a.attachments, err = attachment.New(attachment.Config{
		Cluster: a.cluster, Access: a.access, Registry: a.registry, Keys: a.keys, Router: a.router, Tasks: &a.tasks, Log: a.log, Usage: a.usage,
		DataDir: a.cfg.Data, Bucket: a.cfg.Files, BucketEndpoint: a.cfg.FilesEndpoint, Keyring: a.keyring, Space: a.space,
		BucketRegion: a.cfg.FilesRegion, OpenBucket: a.hooks.OpenBucket, Site: a.siteOf, SiteAccess: a.limited.Access, CatchUp: a.directory.CatchUp,
		Replicas: a.replicas, Index: a.index,
		GroupInfo: a.e2ee.GroupInfo,
		Closed:    func() error { return a.drain.Closed() },
		OpenStream: func(ctx context.Context, node string) (consensus.Stream, error) {
			if err := a.peers.CheckUplink(node); err != nil {
				return nil, err
			}
			a.mesh.Reach(node)
			return peer.NetworkOf(a.mesh).Open(ctx, node, mesh.StreamFiles)
		},
	})
	if err == nil {
		add(a, a.attachments)
	}
	return err
}

func (a *assembly) newOutboundClient() *http.Client {
	return hook.NewOutboundClient(networks(a.cfg.HookNetworks), a.cfg.hookProxy(), a.env.Transport)
}

func (a *assembly) buildFunctions() {
	deployed := add(a, deploy.New(deploy.Config{
		Cluster: a.cluster, Directory: a.directory, Registry: a.registry, Store: a.store, Sandbox: a.sandbox, Tasks: &a.tasks, Log: a.log,
	}))
	a.functions = add(a, function.New(function.Config{
		Cluster: a.cluster, Registry: a.registry, Replicas: a.replicas, Keys: a.keys, Router: a.router, Consumers: a.consumers,
		Store: a.store, Sandbox: a.sandbox, Failures: &a.failures, Log: a.log, HTTP: a.outbound, Deployed: deployed, Usage: a.usage,
	}))
}

func (a *assembly) buildBots() {
	bases := add(a, knowledge.New(knowledge.Config{
		Cluster: a.cluster, Registry: a.registry, Replicas: a.replicas, Keys: a.keys, Router: a.router, Tasks: &a.tasks, Log: a.log,
		HTTP: a.outbound, Usage: a.usage,
	}))
	a.bots = add(a, catalog.New(catalog.Config{
		Cluster: a.cluster, Registry: a.registry, Store: a.store, Log: a.log, CheckAddress: a.checkAddress,
		Router: a.router, Recheck: func(app string) int { return a.door.Recheck(app) },
	}))
	answers := bot.New(bot.Config{
		Cluster: a.cluster, Registry: a.registry, Replicas: a.replicas, Keys: a.keys, Router: a.router, Consumers: a.consumers,
		Streams: a.streams, Failures: &a.failures, Log: a.log, HTTP: a.outbound, ToolHTTP: a.botToolClient(),
		Catalog: a.bots, Functions: a.functions, Knowledge: bases, Usage: a.usage,
		Attachments: a.attachments, Worker: a.env.FunctionWorker, Names: a.profiles.Names, IsExternal: a.access.IsExternal,
	})
	a.collectors = append(a.collectors, answers.Collect)
	a.bots.SetInspector(answers)
}

func (a *assembly) buildOnline() {
	a.online = add(a, online.New(online.Config{
		Cluster: a.cluster, Peers: a.peers, Registry: a.registry, Replicas: a.replicas, Router: a.router, Tasks: &a.tasks,
		Whereabouts: func(ctx context.Context, app, user string) geo.Whereabouts {
			return a.locality.Whereabouts(ctx, app, user)
		},
	}))
}

func (a *assembly) buildEmail() {
	gate, _ := outgoing.Unwrap(a.env.Transport)
	transport := a.outbound.Transport
	if _, ok := transport.(outgoing.Connector); !ok { // Env.Transport replaces the address rules only for HTTP
		transport = hook.NewOutboundClient(networks(a.cfg.HookNetworks), a.cfg.hookProxy(), gate.Direct()).Transport
	}
	dial := a.hooks.DialMail
	if dial == nil {
		dial = transport.(outgoing.Connector).Connect
	}
	a.email = add(a, email.New(email.Config{
		Cluster: a.cluster, Revocations: a.revocations, Access: a.access, Registry: a.registry, Router: a.router,
		Store: a.store, Tasks: &a.tasks, Failures: &a.failures, Log: a.log, Dial: dial, HTTP: a.outbound, Gate: gate,
		Print: a.env.PrintMail, PrintOrigin: "https://" + a.cfg.Listen,
	}))
}

func (a *assembly) buildPush() {
	settings := setup.New(setup.Config{Cluster: a.cluster, Registry: a.registry, Store: a.store, Log: a.log, CheckAddress: a.checkAddress})
	a.pushSender = provider.NewSender(provider.Config{
		Transport: a.outbound.Transport, NotAllowed: hook.ErrNotAllowed, Now: a.cluster.Clock.Latest,
		NewTransport: func() http.RoundTripper {
			client := a.newOutboundClient()
			hook.SetIdleTimeout(client, provider.IdleTimeout)
			return client.Transport
		},
	})
	a.push = push.New(push.Config{
		Cluster: a.cluster, Access: a.access, Registry: a.registry, Replicas: a.replicas, Keys: a.keys, Router: a.router, Consumers: a.consumers,
		Tasks: &a.tasks, Failures: &a.failures, Log: a.log, CheckAddress: a.checkAddress, Pressure: a.pressure, Online: a.online,
		Lists: a.lists, Setup: settings, Sender: a.pushSender, Profiles: a.profiles, AdmitSend: a.usage.AdmitSend,
		Email: a.email, Local: a.local,
	})
	add(a, a.push)
}

func (a *assembly) buildMissed() {
	a.missed = missed.New(missed.Config{
		Cluster: a.cluster, Registry: a.registry, Replicas: a.replicas, Keys: a.keys, Router: a.router, Log: a.log,
		Consumers: a.consumers, Email: a.email, Profiles: a.profiles, Lists: a.lists, Push: a.push,
		Offline: a.peers.Offline, UsesSingleSignOn: a.access.UsesSingleSignOn,
	})
}

func (a *assembly) buildWebhooks() {
	a.webhooks = add(a, webhook.New(webhook.Config{
		Cluster: a.cluster, Registry: a.registry, Replicas: a.replicas, Keys: a.keys, Router: a.router,
		Directory: a.directory, Consumers: a.consumers, Tasks: &a.tasks, Failures: &a.failures, Log: a.log,
		Networks: networks(a.cfg.HookNetworks), Proxy: a.cfg.hookProxy(), Transport: a.env.Transport,
		Usage: a.usage, Filters: a.filters, Functions: a.functions, Profiles: a.profiles,
		Lists: a.lists, Online: a.online, Push: a.push,
	}))
}

// buildConversations builds the features that work on rooms and inboxes.
func (a *assembly) buildConversations() {
	details := rooms.New(rooms.Config{
		Cluster: a.cluster, Index: a.index, Registry: a.registry, Replicas: a.replicas, Keys: a.keys, Router: a.router, Usage: a.usage, Profiles: a.profiles,
		IsAdmin: a.access.IsAdmin, AdminMayInvite: a.access.AdminMayInvite,
	})
	a.channels = add(a, channels.New(channels.Config{
		Cluster: a.cluster, Registry: a.registry, Replicas: a.replicas, Index: a.index, Keys: a.keys, Router: a.router, Tasks: &a.tasks, Log: a.log, Usage: a.usage,
		ShowRoom: details.Show, Record: a.audit.Record,
		Offline: a.peers.Offline,
	}))
	a.incoming = add(a, incoming.New(incoming.Config{
		Cluster: a.cluster, Revocations: a.revocations, Registry: a.registry, Router: a.router, Store: a.store, Usage: a.usage, Log: a.log,
		ShowRoom: details.Show, Filter: a.filters.Text, Access: a.access,
	}))
	a.inbox = add(a, inbox.New(inbox.Config{
		Cluster: a.cluster, Revocations: a.revocations, Registry: a.registry, Replicas: a.replicas, Keys: a.keys, Router: a.router, Hub: a.hub, Tasks: &a.tasks, Log: a.log,
		Local: a.local, Lists: a.lists, ShowRoom: details.Show, RefreshPresence: func(about relay.Subject) { a.signals.Look(about) },
		FilterPending: a.filters.Pending,
	}))
	a.fanout = add(a, inbox.NewFanout(inbox.FanoutConfig{
		Cluster: a.cluster, Replicas: a.replicas, Keys: a.keys, Router: a.router, Log: a.log, Push: a.push, Lists: a.lists,
		MaySeeRoom: a.access.MaySeeRoom,
	}))
	a.retention = add(a, retention.New(retention.Config{
		Cluster: a.cluster, Revocations: a.revocations, Registry: a.registry, Replicas: a.replicas, Keys: a.keys, Router: a.router, Directory: a.directory, Consumers: a.consumers,
		Index: a.index, Tasks: &a.tasks, Log: a.log, Fanout: a.fanout, Rooms: details, Handover: a.handover, Functions: a.functions, ScanSpeedup: a.hooks.ScanSpeedup,
		EndAccess: a.access.End, Scheduler: a.inbox, Profiles: a.profiles,
		ExpediteDiscard: func(group uint32, id room.ID) { a.moves.ExpediteDiscard(group, id) },
	}))
	a.forwards = forward.New(forward.Config{Cluster: a.cluster, Router: a.router, Tasks: &a.tasks, Inbox: a.inbox})
	linkpreview.New(linkpreview.Config{
		Cluster: a.cluster, Registry: a.registry, Router: a.router, Tasks: &a.tasks, Log: a.log, Users: a.usage.Users(),
		Transport: hook.NewOutboundClient(networks(a.cfg.LinkPreviewNetworks), a.cfg.hookProxy(), a.env.Transport).Transport,
	})
	a.blocks = block.New(block.Config{Cluster: a.cluster, Lists: a.lists, Registry: a.registry, Replicas: a.replicas, Router: a.router, Tasks: &a.tasks, Log: a.log, Usage: a.usage, PushConsumers: a.push.Consumers})
	saved.Register(saved.Config{Cluster: a.cluster, Registry: a.registry, Router: a.router, Usage: a.usage})
	add(a, offline.New(offline.Config{
		Cluster: a.cluster, Peers: a.peers, Registry: a.registry, Replicas: a.replicas, Keys: a.keys, Router: a.router, Hub: a.hub,
		Tasks: &a.tasks, Log: a.log, DataDir: a.cfg.Data,
	}))
	add(a, search.New(search.Config{
		Cluster: a.cluster, Registry: a.registry, Replicas: a.replicas, Keys: a.keys, Router: a.router, Peers: a.peers,
		Index: a.index, NoRateLimits: a.cfg.Limits == Bench,
		Users: a.usage.Users(), Profiles: a.profiles, FindMembers: details.FindMembers, Access: a.access,
		Scan: scan.Config{PageBlocks: a.hooks.SearchBlocks, Sending: a.router.Sending, Now: a.cluster.Now},
	}))
}

package starling

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/hook"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/feature/attachment"
	"github.com/starling-im/starling/internal/feature/block"
	"github.com/starling-im/starling/internal/feature/bot"
	"github.com/starling-im/starling/internal/feature/bot/catalog"
	"github.com/starling-im/starling/internal/feature/forward"
	"github.com/starling-im/starling/internal/feature/function"
	"github.com/starling-im/starling/internal/feature/function/deploy"
	"github.com/starling-im/starling/internal/feature/inbox"
	"github.com/starling-im/starling/internal/feature/knowledge"
	"github.com/starling-im/starling/internal/feature/profile"
	"github.com/starling-im/starling/internal/feature/push/provider"
	push "github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/feature/push/setup"
	"github.com/starling-im/starling/internal/feature/retention"
	"github.com/starling-im/starling/internal/feature/rooms"
	"github.com/starling-im/starling/internal/feature/search"
	"github.com/starling-im/starling/internal/feature/search/scan"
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
		// First, so that the other steps treat the copy of a forwarded message like any message.
		a.forwards.PreSend(),
		// Filters, beforeSend functions and pre-send hooks may rewrite or reject the content.
		a.webhooks.PreSend(),
		// Linking a file gives the room access to it, so it must see only the approved content.
		a.attachments.PreSend(),
		// Block lists are read after the other slow steps, so a block made during those counts.
		a.blocks.PreSend(),
		// Last, because bots, functions and push choose by the command as it will be stored.
		a.consumers.PreSend(),
	}
}

func (a *assembly) buildFeatures() (err error) {
	cfg := a.cfg
	a.usage = add(a, usage.New(usage.Config{
		Cluster: a.cluster, Registry: a.registry, Replicas: a.replicas, Log: a.log,
		Connections: func() map[string]int { return a.door.Apps() },
		FileBytes:   func() map[string]int64 { return a.attachments.StoredBytes() },
	}))
	a.tenants = add(a, tenant.New(tenant.Config{
		Cluster: a.cluster, Registry: a.registry, Replicas: a.replicas, Directory: a.directory, Log: a.log,
		TokenLife: cfg.tokenLife(), KeySetLife: cfg.keySetLife(), Transport: a.env.Transport,
		Sessions:   func(app, user string) int { return a.door.SessionsOf(app, user) },
		Disconnect: func(app string, match func(string) bool) int { return a.door.Disconnect(app, match) },

		RemoveDevices: func(ctx context.Context, app, user string) error { return a.push.RemoveDevices(ctx, app, user) },
	}))
	a.buildForwarding()
	a.webhooks = add(a, webhook.New(webhook.Config{
		Cluster: a.cluster, Registry: a.registry, Replicas: a.replicas, Keys: a.keys, Router: a.router, Directory: a.directory,
		Store: a.store, Tasks: &a.tasks, Log: a.log, Networks: networks(cfg.HookNetworks), Proxy: cfg.hookProxy(), Transport: a.env.Transport, CountCall: a.usage.CountHookCall,
		FunctionsCheckSince: func(app string) time.Time { return a.functions.ChecksSince(app) },
		CheckByFunctions:    func(ctx context.Context, c room.Command) (room.Command, error) { return a.functions.BeforeSend(ctx, c) },
		Devices:             func(group uint32, inbox room.ID) ([]hook.Device, error) { return a.push.OtherDevices(group, inbox) },
		Failures:            &a.failures,
	}))
	a.knowledge = add(a, knowledge.New(knowledge.Config{
		Cluster: a.cluster, Registry: a.registry, Router: a.router, Directory: a.directory, Tasks: &a.tasks, Log: a.log,
		HTTP: a.outbound, AdmitTokens: a.usage.AdmitTokens, CountTokens: a.usage.CountTokens,
	}))
	a.botConfig = add(a, catalog.New(catalog.Config{
		Cluster: a.cluster, Registry: a.registry, Store: a.store, Log: a.log, HTTP: a.outbound, AdmitTokens: a.usage.AdmitTokens, CountTokens: a.usage.CountTokens,
		CheckAddress: hook.NewCaller(networks(cfg.HookNetworks), a.env.Transport, nil, nil).CheckAddress,
	}))
	a.functionConfig = add(a, deploy.New(deploy.Config{
		Cluster: a.cluster, Registry: a.registry, Store: a.store, Sandbox: a.sandbox, Tasks: &a.tasks, Log: a.log,
	}))
	details := rooms.New(rooms.Config{
		Cluster: a.cluster, Registry: a.registry, Replicas: a.replicas, Keys: a.keys, Router: a.router, Admission: a.admission, Account: a.usage.Account,
	})
	a.inbox = add(a, inbox.New(inbox.Config{
		Cluster: a.cluster, Registry: a.registry, Replicas: a.replicas, Keys: a.keys, Router: a.router, Hub: a.hub, Tasks: &a.tasks, Log: a.log,
		ShowRoom: details.Show, RefreshPresence: func(about relay.Subject) { a.signals.Look(about) },
	}))
	fanout := add(a, inbox.NewFanout(inbox.FanoutConfig{
		Cluster: a.cluster, Replicas: a.replicas, Keys: a.keys, Router: a.router, Log: a.log,
		Consumers: func(app string) string { return a.push.Consumers(app) },
	}))
	a.retention = add(a, retention.New(retention.Config{
		Cluster: a.cluster, Registry: a.registry, Replicas: a.replicas, Keys: a.keys, Router: a.router, Directory: a.directory,
		Tasks: &a.tasks, Log: a.log, InboxDelivered: fanout.Delivered, ExpiryLimit: details.ExpiryLimit, ScanSpeedup: a.hooks.ScanSpeedup,
	}))
	a.attachments, err = attachment.New(attachment.Config{
		Cluster: a.cluster, Registry: a.registry, Keys: a.keys, Router: a.router, Tasks: &a.tasks, Log: a.log,
		DataDir: cfg.Data, Bucket: cfg.Files, BucketEndpoint: cfg.FilesEndpoint, Secret: a.secret,
		AdmitUpload: a.usage.AdmitUpload, AdmitBytes: a.usage.AdmitFileBytes, Closed: func() error { return a.drain.Closed() },
		OpenStream: func(ctx context.Context, node string) (*mesh.Stream, error) {
			return a.mesh.Open(ctx, node, mesh.StreamFiles)
		},
	})
	if err != nil {
		return err
	}
	add(a, a.attachments)
	return nil
}

func (a *assembly) buildBlocks() {
	a.blocks = block.New(block.Config{
		Cluster: a.cluster, Registry: a.registry, Replicas: a.replicas, Router: a.router, Tasks: &a.tasks, Log: a.log,
		Admission: a.admission, Account: a.usage.Account,
	})
}

func (a *assembly) buildForwarding() {
	a.forwards = forward.New(forward.Config{
		Cluster: a.cluster, Router: a.router, Tasks: &a.tasks,
		History: func(ctx context.Context, p relay.Peer, id room.ID, h *wire.History, maxBytes int) (*wire.Page, error) {
			return a.inbox.History(ctx, p, id, h, maxBytes)
		},
	})
}

func (a *assembly) buildSearch() {
	add(a, search.New(search.Config{
		Cluster: a.cluster, Peers: a.peers, Registry: a.registry, Replicas: a.replicas, Keys: a.keys, Router: a.router, Nearest: a.upstream.Nearest,
		Scan:         scan.Config{CacheBytes: int64(a.cfg.SearchCacheMB) << 20, PageBlocks: a.hooks.SearchBlocks, Sending: a.router.Sending},
		NoRateLimits: a.cfg.Limits == Bench,
	}))
}

func (a *assembly) buildProfiles() {
	a.profiles = profile.New(profile.Config{
		Cluster: a.cluster, Registry: a.registry, Replicas: a.replicas, Keys: a.keys, Router: a.router, Tasks: &a.tasks, Log: a.log,
		Secret: a.secret, Nearest: a.upstream.Nearest, Filter: a.webhooks.Filter, WriteError: a.attachments.Refuse, NoRateLimits: a.cfg.Limits == Bench,
		AdmitSend: func(id room.ID, user string) (func(error), error) {
			return a.admission.Admit(a.usage.Account(id.App), id, user)
		},
		IsBot: func(app, user string) bool {
			return slices.ContainsFunc(a.botConfig.Bots(app), func(b admin.Bot) bool { return b.Name == user })
		},
	})
}

func (a *assembly) buildPush() {
	a.push = push.New(push.Config{
		Cluster: a.cluster, Registry: a.registry, Replicas: a.replicas, Keys: a.keys, Router: a.router, Consumers: a.consumers,
		Sender: a.pushSender, Tasks: &a.tasks, Failures: &a.failures, Log: a.log, Current: a.pushConfig.Current, Ready: a.pushConfig.Ready,
		CheckAddress: hook.NewCaller(networks(a.cfg.HookNetworks), a.env.Transport, nil, nil).CheckAddress,
		Name:         a.profiles.Name,
		Settings: func(app string) (push.Settings, bool) {
			settings, enabled := a.pushConfig.Settings(app)
			return push.Settings(settings), enabled
		},
		AdmitSend: func(id room.ID, user string) (func(error), error) {
			return a.admission.Admit(a.usage.Account(id.App), id, user)
		},
	})
	a.collectors = append(a.collectors, a.push.Collect)
}

func (a *assembly) buildFunctions() {
	a.functions = add(a, function.New(function.Config{
		Cluster: a.cluster, Registry: a.registry, Replicas: a.replicas, Keys: a.keys, Router: a.router, Consumers: a.consumers, Store: a.store,
		Sandbox: a.sandbox, Log: a.log, HTTP: a.outbound, Ready: a.functionConfig.Ready, Admit: a.usage.AdmitFunction, Count: a.usage.CountFunction,
		Failures: &a.failures,
		Functions: func(app string) []*function.Deployed {
			deployed := a.functionConfig.Functions(app)
			all := make([]*function.Deployed, len(deployed))
			for i := range deployed {
				all[i] = (*function.Deployed)(&deployed[i])
			}
			return all
		},
		AdmitSend: func(id room.ID, user string) (func(error), error) {
			return a.admission.Admit(a.usage.Account(id.App), id, user)
		},
	}))
	a.functionConfig.OnChange(a.functions.Changed)
}

func (a *assembly) buildPushProviders() {
	allowed := networks(a.cfg.HookNetworks)
	a.pushConfig = setup.New(setup.Config{
		Cluster: a.cluster, Registry: a.registry, Store: a.store, Log: a.log, CheckAddress: hook.NewCaller(allowed, a.env.Transport, nil, nil).CheckAddress,
	})
	a.pushSender = provider.NewSender(provider.Config{
		Transport: a.outbound.Transport, NotAllowed: hook.ErrNotAllowed, Now: a.cluster.Now,
		NewTransport: func() http.RoundTripper {
			return hook.NewOutboundClient(allowed, a.cfg.hookProxy(), a.env.Transport).Transport
		},
	})
}

func (a *assembly) buildBots() {
	bots := bot.New(bot.Config{
		Cluster: a.cluster, Registry: a.registry, Replicas: a.replicas, Keys: a.keys, Router: a.router, Consumers: a.consumers, Streams: a.streams,
		Log: a.log, HTTP: a.outbound, Bots: a.botConfig.Bots, Created: a.botConfig.Created, Ready: a.botConfig.Ready, Current: a.store.Current,
		AdmitTokens: a.usage.AdmitTokens, CountTokens: a.usage.CountTokens, Search: a.knowledge.Search, ToolHTTP: a.botToolClient(),
		FunctionTool: a.functions.Tool,
		Failures:     &a.failures,
	})
	a.collectors = append(a.collectors, bots.Collect)
}

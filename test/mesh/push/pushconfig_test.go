package push_test

import (
	"context"
	"encoding/base64"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/grant"
	push "github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/feature/push/pushtest"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// pushConfigs returns the push settings of demo, which must be the same on all nodes.
func pushConfigs(w *simcluster.World) (all string) {
	w.T.Helper()
	for id := range w.Nodes {
		got, err := simcluster.OperatorAt{W: w, Node: id}.Query(w.T.Context(), admin.PushConfig.Name, "demo")
		if err != nil || all != "" && all != string(got) {
			w.T.Fatalf("%s has %s, %v; another node has %s", id, got, err, all)
		}
		all = string(got)
	}
	return all
}

// Concurrent first changes agree on one VAPID key and lose no provider. The settings survive a
// restart and a restore, are readable on no disk and in no log, and go with the app.
func TestPushConfigLifecycle(t *testing.T) {
	t.Parallel()
	archive, logs := backup.Open(blob.Folder(t.TempDir()), nil), new(simcluster.Words)
	synctest.Test(t, func(t *testing.T) {
		w, mocks := simcluster.NewWorld(t, "fra", "iad"), pushtest.New()
		w.Before = func(n *simcluster.NodeSetup) {
			n.Env.Transport, n.Env.Log = mocks, slog.New(slog.NewTextHandler(logs, &slog.HandlerOptions{Level: slog.LevelDebug}))
		}
		w.StartAll()
		setup, keys := mocks.Setup(), new(simcluster.Words)
		var changes sync.WaitGroup
		for node, change := range map[string]admin.PushChange{"fra-1": {WebPush: setup.WebPush, APNs: setup.APNs}, "iad-1": {WebPush: setup.WebPush, FCM: setup.FCM}} {
			changes.Go(func() {
				info, err := admin.ConfigurePush.Call(t.Context(), simcluster.OperatorAt{W: w, Node: node}, admin.ConfigurePushArgs{App: "demo", Change: change})
				if err != nil {
					t.Errorf("%s: %v", node, err)
					return
				}
				_, _ = keys.Write([]byte(info.WebPush.PublicKey + " "))
			})
		}
		changes.Wait()
		want := pushConfigs(w)
		for _, part := range append(strings.Fields(keys.String()), pushtest.TeamID, pushtest.ProjectID) {
			if !strings.Contains(want, part) {
				t.Errorf("the settings %s lack %s", want, part)
			}
		}
		w.Stop("iad-1")
		w.Start("iad-1")
		<-time.After(10 * time.Second)
		pushConfigs(w)
		m, err := archive.Create(t.Context(), simcluster.Operated{TestNode: w.First()}, backup.CreateOptions{})
		ok(t, err)
		secret := strings.Split(setup.APNs.Key, "\n")[2]
		for shift := range 3 { // the store's chunks are in base64
			for _, text := range []string{secret, base64.StdEncoding.EncodeToString([]byte(secret[shift:]))[:40]} {
				if where := w.Found(text); len(where) > 0 || strings.Contains(want+logs.String(), text) {
					t.Errorf("the APNs key is in the settings, the log or %q", where)
				}
			}
		}

		w.Replace()
		<-time.After(15 * time.Second)
		if done, err := archive.Restore(t.Context(), simcluster.Operated{TestNode: w.First()}, m, backup.RestoreOptions{}); err != nil || done.Failures > 0 {
			t.Fatalf("restore: %+v, %v", done, err)
		}
		<-time.After(5 * time.Second)
		if got := pushConfigs(w); got != want {
			t.Errorf("after a restore: %s, want %s", got, want)
		}

		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		ok(t, erase.AppOrdered(ctx, simcluster.Operating{World: w}, "demo"))
		<-time.After(30 * time.Second)
		ok(t, w.First().Change(t.Context(), "again", directory.Change{PutApp: directory.App{Name: "demo", Homes: []string{"fra"}}}))
		<-time.After(time.Second)
		if got := pushConfigs(w); got != `{"app":"demo","enabled":false,"privacy":"default"}` {
			t.Errorf("a new app of the same name has %s", got)
		}
		w.StopAll()
	})
	if !strings.Contains(logs.String(), "audit: push.configure") {
		t.Error("the log has no audit record of the change")
	}
}

// The HTTP API and the Go SDK reach every push operation, and keep apps and users apart.
func TestPushThroughAPIAndSDK(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, mocks, ctx := simcluster.NewWorld(t, "fra"), pushtest.New(), t.Context()
		w.Other = edge.Key{ID: "other-1", App: "other", Secret: []byte(strings.Repeat("other", 8))}
		w.Before = func(n *simcluster.NodeSetup) { n.Env.Transport = mocks }
		w.StartAll()
		var clients []apiv1.PushServiceClient
		for _, b := range []*simcluster.Backend{w.Backend(w.Key, simcluster.Server, 0), w.Backend(w.Other, simcluster.Server, 0), w.Backend(w.Key, edge.Claims{User: "eve"}, 0)} {
			defer b.HTTP.CloseIdleConnections()
			clients = append(clients, apiv1.NewPushServiceClient(b.HTTP, b.URL))
		}
		demo, other, eve := clients[0], clients[1], clients[2]
		setup := mocks.Setup()
		config, err := demo.ConfigurePush(ctx, &apiv1.ConfigurePushRequest{
			Privacy: "sender", Webpush: &apiv1.WebPushSetup{Subject: pushtest.Subject}, Fcm: &apiv1.FcmSetup{ServiceAccount: setup.FCM.ServiceAccount, Url: setup.FCM.URL},
			Apns: &apiv1.ApnsSetup{Key: setup.APNs.Key, KeyId: pushtest.KeyID, TeamId: pushtest.TeamID, Topic: pushtest.Topic, Url: setup.APNs.URL},
		})
		if err != nil || config.Privacy != "sender" || config.Apns.KeyId != pushtest.KeyID || config.Fcm.Url != setup.FCM.URL || strings.Contains(simcluster.Compact(config), "PRIVATE") {
			t.Fatalf("ConfigurePush: %v, %v", config, err)
		}
		_, err = demo.ConfigurePush(ctx, &apiv1.ConfigurePushRequest{Privacy: "none", Fcm: &apiv1.FcmSetup{Url: "https://elsewhere.test"}})
		simcluster.Refuses(t, "a new server for the stored key", err, "invalid_argument/bad_request")
		_, err = other.ConfigurePush(ctx, &apiv1.ConfigurePushRequest{App: "demo", Remove: []string{"fcm"}})
		simcluster.Refuses(t, "a change by another app", err, "not_found/not_found")
		_, err = eve.GetPushConfig(ctx, &apiv1.GetPushConfigRequest{})
		simcluster.Refuses(t, "the settings for a user", err, "permission_denied/forbidden")
		if _, err := w.AskAs(relay.Peer{App: "demo", User: "shop", ActAs: true, Lacks: grant.Read}, "push.configure", "demo", "{}"); wire.Code(err) != wire.CodeForbidden {
			t.Errorf("a change without the read scope: %v", err)
		}
		if got, err := demo.GetPushConfig(ctx, &apiv1.GetPushConfigRequest{}); err != nil || simcluster.Compact(got) != simcluster.Compact(config) {
			t.Errorf("after refused changes: %v, %v", got, err)
		}
		if key, err := other.GetPushKey(ctx, &apiv1.GetPushKeyRequest{}); err != nil || key.Key != "" || len(key.Providers) > 0 {
			t.Errorf("the other app has %v, %v", key, err)
		}
		expectPushDevices(w, mocks, demo, config.Webpush.PublicKey)
		w.StopAll()
	})
}

func expectPushDevices(w *simcluster.World, mocks *pushtest.Providers, api apiv1.PushServiceClient, vapidKey string) {
	t, ctx, bob := w.T, w.T.Context(), w.Dial("bob", 0)
	defer bob.Close()
	if key, err := bob.PushKey(ctx); err != nil || key.Key != vapidKey || !slices.Contains(key.Providers, push.UnifiedPush) {
		t.Errorf("PushKey: %+v, %v", key, err)
	}
	_, err := bob.RegisterPush(ctx, "sdk", pushtest.Registration(mocks.NewDevice(push.APNs)))
	ok(t, err)
	for _, d := range []push.Device{{Provider: push.WebPush}, {Provider: push.APNs, Environment: push.Sandbox}, {Provider: push.FCM, FID: true}} {
		d = mocks.Add(d)
		got, err := api.RegisterPushDevice(ctx, &apiv1.RegisterPushDeviceRequest{
			User: "bob", Device: d.Provider, Provider: d.Provider, Address: d.Address, P256Dh: d.P256dh, Auth: d.Auth, Environment: d.Environment, Fid: d.FID,
		})
		if err != nil || got.Environment != d.Environment || got.Address != "" || got.Registered == nil {
			t.Errorf("RegisterPushDevice: %v, %v", got, err)
		}
	}
	test, err := api.TestPush(ctx, &apiv1.TestPushRequest{User: "bob"})
	if err != nil || strings.Count(simcluster.Compact(test), `"sent"`) != 4 || len(mocks.All()) != 4 {
		t.Errorf("TestPush: %v, %v", test, err)
	}
	if removed, err := bob.UnregisterPush(ctx, "fcm"); err != nil || !removed {
		t.Errorf("UnregisterPush: %t, %v", removed, err)
	}
	if got, err := api.UnregisterPushDevice(ctx, &apiv1.UnregisterPushDeviceRequest{User: "bob", Device: "sdk"}); err != nil || !got.Removed {
		t.Errorf("UnregisterPushDevice: %v, %v", got, err)
	}
	if devices, err := bob.PushDevices(ctx); err != nil || len(devices) != 2 || devices[1].Host != "webpush.test" {
		t.Errorf("PushDevices: %+v, %v", devices, err)
	}
	if list, err := api.ListPushDevices(ctx, &apiv1.ListPushDevicesRequest{User: "bob"}); err != nil || len(list.Devices) != 2 {
		t.Errorf("ListPushDevices: %v, %v", list, err)
	}
}

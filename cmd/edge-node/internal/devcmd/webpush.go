package devcmd

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/home"
	"github.com/starling-im/starling/directory"
)

const (
	// devPushSubject is the contact that a dev cluster gives push services.
	devPushSubject = "https://github.com/starling-im/starling"
	// pushSetupTimeout limits how long the first page load waits for the setup.
	pushSetupTimeout = 5 * time.Second
)

// webPushOnce returns a function that sets up Web Push for the demo app at its first call,
// unless the app has push settings. It is for the first page load and not for the start,
// because a backup of an app's settings can be restored only into an app that has none.
func (a *app) webPushOnce(ctx context.Context, mesh *home.Context) func() {
	return sync.OnceFunc(func() {
		if err := a.setUpWebPush(ctx, mesh); err != nil && ctx.Err() == nil {
			a.Warn(fmt.Sprintf("the web chat has no notifications until you run \"edge-node push setup webpush\": %v", err))
		}
	})
}

func (a *app) setUpWebPush(ctx context.Context, mesh *home.Context) error {
	ctx, cancel := context.WithTimeout(ctx, pushSetupTimeout)
	defer cancel()
	token, err := cli.TokenSource(mesh, directory.SystemApp, cli.OperatorClaims)
	if err != nil {
		return err
	}
	c, err := a.Dial(ctx, mesh, cli.DialOptions{Addrs: cli.AddrsOf(mesh), Token: token, Timeout: pushSetupTimeout})
	if err != nil {
		return err
	}
	defer c.Close()
	if info, err := admin.PushConfig.Call(ctx, c, admin.PushConfigArgs{App: cli.DevApp}); err != nil || info.Enabled {
		return err
	}
	_, err = admin.ConfigurePush.Call(ctx, c, admin.ConfigurePushArgs{App: cli.DevApp, Change: admin.PushChange{WebPush: &admin.WebPushSetup{Subject: devPushSubject}}})
	return err
}

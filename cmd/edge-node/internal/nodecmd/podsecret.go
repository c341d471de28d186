package nodecmd

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/kube"
)

const (
	// podToken is the key of the join token in the cluster's Secret.
	podToken = "token"
	// podTokenLife is the token's lifetime, which equals that of a region's certificate authority.
	podTokenLife = 5 * 365 * 24 * time.Hour
	// podVolume is the name of the StatefulSet's volume claim template.
	podVolume = "data"
)

// newJoinToken asks the pod's node for a token that admits the other pods.
func (a *app) newJoinToken(ctx context.Context) (string, error) {
	cfg, err := readNodeFile(a.Data)
	if err != nil {
		return "", err
	}
	info, err := cli.CallOp(ctx, a.App, admin.CreateJoinToken, admin.CreateJoinTokenArgs{
		ID: rand.Text(), Region: cfg.Region, Seconds: int64(podTokenLife.Seconds()), Signer: true, Many: true,
	})
	return info.Token, err
}

// maintainSecret waits until this pod has a node. It then makes sure that the join Secret exists and is
// owned by the cluster's volumes. It returns when both are true, or when ctx ends.
func (p *pod) maintainSecret(ctx context.Context, newToken func(context.Context) (string, error)) {
	var token string // kept across retries, so that only one token is created
	for warned := ""; ; {
		if configFileIn(p.data) != "" {
			_, err := p.api.Secret(ctx, p.secret)
			if errors.Is(err, kube.ErrNotFound) && p.ordinal == 0 {
				if err = nil; token == "" {
					token, err = newToken(ctx)
				}
				if err == nil {
					err = p.publish(ctx, token)
				}
			}
			if err == nil {
				err = p.ownSecret(ctx)
			}
			switch {
			case err == nil || ctx.Err() != nil:
				return
			case err.Error() != warned:
				warned = err.Error()
				p.log.Warn("cannot set up the join Secret yet; retrying", "secret", p.secret, "err", err)
			}
		}
		if waitToRetry(ctx) != nil {
			return
		}
	}
}

// publish moves the root key from the volume to a Secret, and stores the join token in another.
func (p *pod) publish(ctx context.Context, token string) error {
	if err := p.storeRoot(ctx); err != nil {
		return err
	}
	err := p.api.CreateSecret(ctx, p.secret, map[string][]byte{podToken: []byte(invitation(token, p.addr("")))})
	if err != nil && !errors.Is(err, kube.ErrExists) {
		return err
	}
	p.log.Info("join token published; other pods can join", "secret", p.secret)
	return nil
}

// storeRoot moves the root key to a Secret, if the key is still on the volume. An earlier installation
// may have left its own root key under the usual name. That Secret stays, and the name gets a suffix.
func (p *pod) storeRoot(ctx context.Context) error {
	offline := filepath.Join(p.data, OfflineFolder)
	entries, err := os.ReadDir(offline)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	root, digest := map[string][]byte{}, sha256.New()
	for _, e := range entries {
		text, failed := os.ReadFile(filepath.Join(offline, e.Name()))
		root[e.Name()], err = text, errors.Join(err, failed)
		digest.Write(text)
	}
	if err != nil {
		return err
	}
	name := p.secret + "-root"
	if err = p.api.CreateSecret(ctx, name, root); errors.Is(err, kube.ErrExists) {
		other := fmt.Sprintf("%s-%x", name, digest.Sum(nil)[:4])
		p.log.Warn("the root key's Secret already exists; storing this cluster's root key under another name", "existing", name, "secret", other)
		err = p.api.CreateSecret(ctx, other, root)
	}
	if err != nil && !errors.Is(err, kube.ErrExists) {
		return err
	}
	return os.RemoveAll(offline)
}

// ownSecret adds the pods' volume claims to the owners of the join Secret. Kubernetes then deletes the
// Secret together with the last volume, and the next installation creates a new cluster.
//
// The StatefulSet cannot be the owner, because volumes outlive it. Without the Secret, a pod 0 with an
// empty volume would create a second cluster next to the surviving one.
func (p *pod) ownSecret(ctx context.Context) error {
	set, err := p.api.StatefulSet(ctx, p.set)
	if err != nil {
		return err
	}
	var owners []kube.Owner
	for i := range max(set.Replicas, p.ordinal+1) {
		claim, err := p.api.Claim(ctx, fmt.Sprintf("%s-%s-%d", podVolume, p.set, i))
		if err == nil {
			owners = append(owners, claim)
		} else if !errors.Is(err, kube.ErrNotFound) {
			return err
		}
	}
	if len(owners) == 0 {
		return nil
	}
	return p.api.AddSecretOwners(ctx, p.secret, owners)
}

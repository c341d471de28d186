package drain

import (
	"context"
	"crypto/rand"
	"os"
	"path/filepath"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/backoff"
)

// StayFile, in a data folder, keeps the node in the cluster through its next stop. If the node is
// leaving, it moves its data away and stops as usual, but remains a member with a valid folder. Its
// next start cancels the leave and removes the file. A stopping pod writes it; see awaitLinks.
const StayFile = "stay"

// podLinkTimeout bounds a stopping pod's wait for links. The rest of a drain can take 80 s, and the chart
// allows a grace period of 90 s.
const podLinkTimeout = 10 * time.Second

// awaitLinks lets a stopping pod wait until the other voters reach each other without it. Its drain is forced,
// because the pod stops in any case, but their links may be about to return, as in a rolling upgrade.
func (d *Drainer) awaitLinks(ctx context.Context) {
	if !d.staying() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, podLinkTimeout)
	defer cancel()
	for logged := false; ctx.Err() == nil; logged = true {
		voters := d.votersByGroup()
		for _, group := range d.dependentGroups() { // no link helps them, as when all pods stop
			delete(voters, group)
		}
		err := d.checkLinks(ctx, d.cluster.Node, voters)
		if err == nil {
			return
		}
		if !logged {
			d.log.Warn("the stopping pod waits for links between other voters", "timeout", podLinkTimeout, "err", err)
		}
		backoff.Sleep(ctx, pollInterval)
	}
}

func (d *Drainer) stayPath() string { return filepath.Join(d.cfg.DataDir, StayFile) }

func (d *Drainer) staying() bool {
	_, err := os.Stat(d.stayPath())
	return err == nil
}

// resumeMembership returns a node that stopped with a StayFile to full service.
func (d *Drainer) resumeMembership(ctx context.Context) {
	if !d.staying() {
		return
	}
	for id := rand.Text(); d.leaving(); backoff.Sleep(ctx, leavePollInterval) {
		if ctx.Err() != nil {
			return
		}
		if d.cfg.Directory.Change(ctx, id, directory.SystemApp, directory.Change{StayNode: d.cluster.Node}) == nil {
			break
		}
	}
	if err := os.Remove(d.stayPath()); err != nil {
		d.log.Warn("the node cannot leave the cluster until this file is removed", "err", err)
	}
}

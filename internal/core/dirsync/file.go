package dirsync

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/atomicfile"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/wire"
)

// File is the name of the directory's copy in a node's data folder.
const File = "directory.json"

// fileFormat is the version of the file's layout.
const fileFormat = 1

type savedDirectory struct {
	Format int             `json:"format"`
	Seq    uint64          `json:"seq"`
	Epoch  uint64          `json:"epoch,omitzero"`
	State  json.RawMessage `json:"state"`
}

// Load reads the saved copy, if there is one. The file is written without
// fsync, so a damaged copy is expected after a power loss and is fetched again.
func (d *Directory) Load() error {
	text, err := os.ReadFile(filepath.Join(d.cfg.DataDir, File))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	var saved savedDirectory
	var state *directory.State
	if err = json.Unmarshal(text, &saved); err == nil {
		if saved.Format > fileFormat {
			return wire.Errorf(wire.CodeNewerFormat, "%s has format %d from a newer release; this release supports format %d", File, saved.Format, fileFormat)
		}
		state, err = directory.Restore(saved.State, geo.Rank)
	}
	if errors.Is(err, &directory.Refusal{Code: directory.CodeNewerFormat}) {
		return cluster.WireError(err)
	}
	if err != nil {
		d.cfg.Log.Warn("the copy of the directory is damaged; fetching it again", "file", File, "err", err)
		return nil
	}
	d.cfg.Cluster.SetCopy(cluster.Copy{Seq: saved.Seq, Epoch: saved.Epoch, State: state})
	d.outcomes.record(saved.Seq, nil)
	return nil
}

func (d *Directory) save() error {
	text, err := d.Snapshot()
	if err != nil {
		return err
	}
	return atomicfile.Write(filepath.Join(d.cfg.DataDir, File), text)
}

// Snapshot returns the current copy in the format of File.
func (d *Directory) Snapshot() ([]byte, error) {
	current := d.cfg.Cluster.Copy()
	state, err := current.State.Snapshot()
	if err != nil {
		return nil, err
	}
	return json.Marshal(savedDirectory{fileFormat, current.Seq, current.Epoch, state})
}

package nodecmd

import (
	"bytes"
	"os"
	"path/filepath"

	"github.com/spf13/pflag"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/cmd/edge-node/internal/home"
)

// autoGroupsFile, in a data folder, makes 0 the default of groups_per_region. The value is not in
// NodeFile, because release 0.2.0 refuses it, and the node may be rolled back.
const autoGroupsFile = "auto-groups"

// WriteNodeFile writes the configuration of a node into its data folder.
func WriteNodeFile(cfg starling.Config) error {
	text, err := WriteConfig(cfg)
	if err == nil && cfg.GroupsPerRegion == 0 {
		text = bytes.Replace(text, []byte("\ngroups_per_region: 0\n"), []byte("\n"), 1)
		err = home.WriteFile(filepath.Join(cfg.Data, autoGroupsFile), []byte("This file makes 0, or automatic, the default of groups_per_region.\n"))
	}
	if err != nil {
		return err
	}
	return home.WriteFile(filepath.Join(cfg.Data, NodeFile), text)
}

// applyAutoGroups applies autoGroupsFile, unless a source sets groups_per_region.
func (l *loaded) applyAutoGroups() error {
	const key = "groups_per_region"
	if _, err := os.Stat(filepath.Join(l.Config.Data, autoGroupsFile)); err != nil || l.from[key] != fromDefault {
		return nil
	}
	l.Config.GroupsPerRegion = 0
	return l.values.Set(key, 0)
}

// readNodeFile returns the configuration in a data folder, without environment variables.
func readNodeFile(dir string) (starling.Config, error) {
	l, err := loadConfig(filepath.Join(dir, NodeFile), []string{}, pflag.NewFlagSet("", pflag.ContinueOnError))
	if err != nil {
		return starling.Config{}, err
	}
	return l.Config, nil
}

// setOwnAddr changes the address that the node of a data folder advertises.
func setOwnAddr(dir, addr string) error {
	cfg, err := readNodeFile(dir)
	if err != nil {
		return err
	}
	for i, p := range cfg.Peers {
		if p.ID == cfg.Node && p.Addr != addr {
			cfg.Peers[i].Addr = addr
			return WriteNodeFile(cfg)
		}
	}
	return nil
}

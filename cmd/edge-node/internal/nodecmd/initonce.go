package nodecmd

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strconv"

	"github.com/spf13/pflag"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/home"
)

// Older releases ignore these variables but refuse the flags, so a deployment that uses the
// variables can be rolled back.
const (
	noAppVariable      = EnvPrefix + "NO_APP"
	openAppVariable    = EnvPrefix + "OPEN_APP"
	initMarkerVariable = EnvPrefix + "INIT_MARKER"
)

// readInitVariables takes the options of --init that no flag sets from the environment.
func (o *joinOptions) readInitVariables(flags *pflag.FlagSet) error {
	if len(o.init) == 0 {
		o.marker = ""
		return nil
	}
	o.marker = cmp.Or(o.marker, os.Getenv(initMarkerVariable))
	return cmp.Or(readSwitch(flags, "no-app", noAppVariable, &o.noApp),
		readSwitch(flags, "open-app", openAppVariable, &o.openApp))
}

// readSwitch sets a boolean option from its variable, unless its flag was given.
func readSwitch(flags *pflag.FlagSet, flag, variable string, option *bool) (err error) {
	text := os.Getenv(variable)
	if text == "" || flags.Changed(flag) {
		return nil
	}
	if *option, err = strconv.ParseBool(text); err != nil {
		return cli.Usagef("invalid $%s %q: must be true or false", variable, text)
	}
	return nil
}

// initOnlyOnce cancels --init for an empty data folder if the marker shows that the cluster exists.
func (o *joinOptions) initOnlyOnce(dir string) error {
	if o.marker == "" {
		return nil
	}
	switch _, err := os.Stat(o.marker); {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case !o.requested():
		return fmt.Errorf("%s has no node, but %s shows that the cluster exists: pass a join token from another node, or delete that file to create a new cluster", dir, o.marker)
	}
	o.init = nil
	return nil
}

// writeInitMarker records that the cluster exists, also one that is older than the marker option.
func (o *joinOptions) writeInitMarker() error {
	if _, err := os.Stat(o.marker); o.marker == "" || err == nil {
		return nil
	}
	return home.WriteFile(o.marker, []byte("The cluster exists. This file keeps \"edge-node run --init\" from creating another.\n"))
}

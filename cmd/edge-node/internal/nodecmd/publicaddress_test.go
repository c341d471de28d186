package nodecmd

import (
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

func TestPublicAddressGivesDefaults(t *testing.T) {
	for args, want := range map[string]string{
		"":                            "127.0.0.1:7400 ",
		"--public-address a.test:443": ":443 a.test:443",
		"--public-address a.test:443 --listen :7400 --advertise 10.0.0.1:7400": ":7400 10.0.0.1:7400",
		"--public-address a.test:443 --trusted-proxies 10.0.0.0/8":             "127.0.0.1:7400 ",
	} {
		var join joinOptions
		flags := pflag.NewFlagSet("", pflag.PanicOnError)
		settingFlags(flags)
		join.flags(flags)
		_ = flags.Parse(strings.Fields(args))
		l, err := loadConfig("", []string{}, flags)
		if err != nil {
			t.Fatal(err)
		}
		err = join.usePublicAddress(l)
		if got := l.Config.Listen + " " + join.advertise; err != nil || got != want {
			t.Errorf("%s: got %q, %v; want %q", args, got, err, want)
		}
	}
}

package nodecmd

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/go-viper/mapstructure/v2"
	"github.com/knadh/koanf/parsers/yaml"
	"github.com/knadh/koanf/providers/env/v2"
	"github.com/knadh/koanf/providers/posflag"
	"github.com/knadh/koanf/providers/structs"
	"github.com/knadh/koanf/v2"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/geo"
)

// A setting is one key of a node's configuration.
type setting struct {
	Key  string // such as tls.cert
	Help string
	Kind reflect.Kind
	// List marks a list of strings. In a variable, commas separate them.
	List bool
}

// env returns the setting's environment variable, or "" for a list of structs.
func (s setting) env() string {
	if !s.settable() {
		return ""
	}
	return EnvPrefix + strings.ToUpper(strings.ReplaceAll(s.Key, ".", "_"))
}

// flag returns the setting's flag, or "" for a list of structs.
func (s setting) flag() string {
	if !s.settable() {
		return ""
	}
	return strings.NewReplacer(".", "-", "_", "-").Replace(s.Key)
}

func (s setting) settable() bool { return s.Kind != reflect.Slice || s.List }

const EnvPrefix = "STARLING_"

// Variables returns the environment variables that configure a node.
func Variables() []string {
	names := []string{EnvPrefix + "JOIN", EnvPrefix + "TOKEN", noAppVariable, openAppVariable, initMarkerVariable}
	for _, s := range settings() {
		if s.settable() {
			names = append(names, s.env())
		}
	}
	return names
}

// settings lists every key of starling.Config in its order.
func settings() []setting { return settingsOf(reflect.TypeFor[starling.Config](), "", "") }

// settingsOf lists the keys of a struct below prefix. Keys without a help text inherit help.
func settingsOf(t reflect.Type, prefix, help string) (all []setting) {
	for f := range fields(t) {
		key := prefix + keyOf(f)
		if f.Type.Kind() == reflect.Struct {
			all = append(all, settingsOf(f.Type, key+".", f.Tag.Get("help"))...)
			continue
		}
		all = append(all, setting{key, cmp.Or(f.Tag.Get("help"), help), f.Type.Kind(), f.Type == reflect.TypeFor[[]string]()})
	}
	return all
}

// keyOf returns the configuration key of a field, without options such as omitempty.
func keyOf(f reflect.StructField) string {
	key, _, _ := strings.Cut(f.Tag.Get("koanf"), ",")
	return key
}

// fields yields the struct fields that are configuration keys.
func fields(t reflect.Type) func(func(reflect.StructField) bool) {
	return func(yield func(reflect.StructField) bool) {
		for i := range t.NumField() {
			if f := t.Field(i); keyOf(f) != "" && !yield(f) {
				return
			}
		}
	}
}

// settingFlags adds a flag for each setting that has one. Only flags that the user sets override
// other sources.
func settingFlags(flags *pflag.FlagSet) {
	defaults := koanf.New(".")
	cli.Must(defaults.Load(structs.Provider(starling.DefaultConfig(), "koanf"), nil))
	for _, s := range settings() {
		help := fmt.Sprintf("%s ($%s)", s.Help, s.env())
		switch {
		case s.flag() == "" || s.flag() == "log-level": // a global flag
		case s.List:
			flags.StringSlice(s.flag(), defaults.Strings(s.Key), help)
		case s.Kind == reflect.Bool:
			flags.Bool(s.flag(), defaults.Bool(s.Key), help)
		case s.Kind == reflect.Int:
			flags.Int(s.flag(), defaults.Int(s.Key), help)
		default:
			flags.String(s.flag(), defaults.String(s.Key), help)
		}
	}
}

// completeSettings completes the flags of settings that have few values, or
// that name files.
func completeSettings(cmd *cobra.Command) {
	for flag, values := range map[string][]string{
		"survive":      {string(geo.SurviveRegion), string(geo.SurviveNode), string(geo.SurviveNone)},
		"reachability": {starling.ReachFull, starling.ReachOutbound},
		"limits":       {starling.Production, starling.Bench},
	} {
		cli.Must(cmd.RegisterFlagCompletionFunc(flag, cobra.FixedCompletions(values, cobra.ShellCompDirectiveNoFileComp)))
	}
	cli.Must(cmd.MarkFlagDirname("data"))
}

// The sources of a value, in rising precedence.
const (
	fromDefault = "default"
	fromFile    = "file"
	fromEnv     = "env"
	fromFlag    = "flag"
)

// loaded is a configuration with the source of each value.
type loaded struct {
	Config starling.Config
	values *koanf.Koanf
	from   map[string]string
}

// loadConfig merges defaults, the file, the environment and flags, in rising precedence. An
// empty path means no file. The format of environ is that of os.Environ.
func loadConfig(path string, environ []string, flags *pflag.FlagSet) (*loaded, error) {
	l := &loaded{values: koanf.New("."), from: make(map[string]string)}
	if err := l.add(fromDefault, structs.Provider(starling.DefaultConfig(), "koanf")); err != nil {
		return nil, err
	}
	if path != "" {
		file, err := readConfigFile(path)
		if err != nil {
			return nil, err
		}
		if err := l.add(fromFile, file); err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
	}
	byEnv, byFlag := map[string]setting{}, map[string]string{}
	for _, s := range settings() {
		byEnv[s.env()], byFlag[s.flag()] = s, s.Key
	}
	delete(byEnv, "")
	delete(byFlag, "")
	variables := env.Provider(".", env.Opt{
		Prefix: EnvPrefix,
		TransformFunc: func(k, v string) (string, any) {
			if s := byEnv[k]; s.List {
				return s.Key, strings.FieldsFunc(v, func(r rune) bool { return r == ',' || r == ' ' })
			}
			return byEnv[k].Key, v
		},
		EnvironFunc: func() []string { return environ },
	})
	if err := l.add(fromEnv, variables); err != nil {
		return nil, err
	}
	given := pflag.NewFlagSet("", pflag.ContinueOnError)
	flags.Visit(func(f *pflag.Flag) { given.AddFlag(f) })
	if err := l.add(fromFlag, posflag.ProviderWithFlag(given, ".", nil, func(f *pflag.Flag) (string, any) {
		return byFlag[f.Name], posflag.FlagVal(given, f)
	})); err != nil {
		return nil, err
	}
	if err := l.decode(path); err != nil {
		return l, err
	}
	return l, l.applyAutoGroups()
}

// add merges a source over the earlier ones.
func (l *loaded) add(from string, p koanf.Provider) error {
	layer := koanf.New(".")
	if err := layer.Load(p, nil); err != nil {
		return err
	}
	for _, key := range layer.Keys() {
		l.from[key] = from
	}
	return l.values.Merge(layer)
}

// decode fills Config and rejects unknown keys.
func (l *loaded) decode(path string) error {
	var read mapstructure.Metadata
	err := l.values.UnmarshalWithConf("", &l.Config, koanf.UnmarshalConf{DecoderConfig: &mapstructure.DecoderConfig{
		Result: &l.Config, TagName: "koanf", WeaklyTypedInput: true, Metadata: &read, DecodeHook: mapstructure.DecodeHookFuncKind(convertSetting),
	}})
	switch {
	case err != nil:
		_, text, found := strings.Cut(err.Error(), "following error(s):\n\n")
		if !found {
			text = err.Error()
		}
		return &starling.ConfigError{Field: l.source(text, cmp.Or(path, "file")), Problem: "has an invalid value: " + text}
	case len(read.Unused) > 0:
		slices.Sort(read.Unused)
		return &starling.ConfigError{Field: cmp.Or(path, "file"), Problem: fmt.Sprintf("has the unknown key %q", read.Unused[0])}
	}
	return nil
}

// WriteConfig returns a configuration as the YAML that loadConfig reads.
func WriteConfig(cfg starling.Config) ([]byte, error) {
	k := koanf.New(".")
	if err := k.Load(structs.Provider(cfg, "koanf"), nil); err != nil {
		return nil, err
	}
	for key, unset := range map[string]bool{"zone": cfg.Zone == "", "hook_proxy": cfg.HookProxy == "", "traces": cfg.Traces == "", "advertise_clients": len(cfg.AdvertiseClients) == 0, "metrics_networks": len(cfg.MetricsNetworks) == 0, "max_feature_level": cfg.MaxFeatureLevel == 0} {
		if unset {
			k.Delete(key) // 0.1.0 rejects the key, and a node may roll back
		}
	}
	for key, unset := range map[string]bool{
		"scaling_sessions_per_node": cfg.ScalingSessionsPerNode == 0, "scaling_min_nodes": cfg.ScalingMinNodes == 0, "scaling_lead": cfg.ScalingLead == "",
		"trusted_proxies": len(cfg.TrustedProxies) == 0, "listen_http": cfg.ListenHTTP == "", "connections_per_address": cfg.ConnectionsPerAddress == 0,
		"shift_leaders":      !cfg.ShiftLeaders,
		"search_cache_mb":    cfg.SearchCacheMB == 0,
		"files_region":       cfg.FilesRegion == "",
		"guests_per_address": cfg.GuestsPerAddress == 0, "connect_rate_per_address": cfg.ConnectRatePerAddress == 0, "console_networks": len(cfg.ConsoleNetworks) == 0,
		"link_preview_networks": len(cfg.LinkPreviewNetworks) == 0,
	} {
		if unset {
			k.Delete(key) // older releases refuse unknown keys
		}
	}
	return k.Marshal(yaml.Parser())
}

// source returns the source of the value that a decoding error names: an environment variable,
// or else the file.
func (l *loaded) source(text, file string) string {
	for _, s := range settings() {
		if l.from[s.Key] == fromEnv && strings.HasPrefix(text, "'"+s.Key+"' ") {
			return "$" + s.env()
		}
	}
	return file
}

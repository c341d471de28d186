package nodecmd

import (
	"fmt"
	"reflect"
	"strings"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

const configIntro = `# Node configuration

` + "`edge-node run --config FILE`" + ` reads these keys from a YAML file. Unknown keys are an error.
Most keys also have an environment variable and a flag, in which lists are comma-separated.
Flags override the environment, which overrides the file.
` + "`edge-node config check FILE`" + ` validates a file, and
` + "`edge-node config show FILE`" + ` shows the source of each value.

| Key | Type | Default | Environment | Flag | Description |
|---|---|---|---|---|---|
`

// ConfigPage returns the configuration reference as Markdown.
func ConfigPage() string {
	var b strings.Builder
	b.WriteString(cli.GeneratedHeader + configIntro)
	defaults := reflect.ValueOf(starling.DefaultConfig())
	for _, s := range settings() {
		env, flag, value := "", "", ""
		if s.settable() {
			env, flag = "`"+s.env()+"`", "`--"+s.flag()+"`"
			if v := valueOf(defaults, s.Key); !v.IsZero() {
				value = fmt.Sprintf("`%v`", v)
			}
		}
		fmt.Fprintf(&b, "| `%s` | %s | %s | %s | %s | %s |\n", s.Key, kindName(s.Kind), value, env, flag, s.Help)
	}
	b.WriteString("\n## List elements\n\n| Key | Type | Description |\n|---|---|---|\n")
	elementRows(&b, reflect.TypeFor[starling.Config](), "")
	return b.String()
}

// elementRows documents the fields of the structs in the lists of t.
func elementRows(b *strings.Builder, t reflect.Type, prefix string) {
	for f := range fields(t) {
		if f.Type.Kind() != reflect.Slice || f.Type.Elem().Kind() != reflect.Struct {
			continue
		}
		key := prefix + keyOf(f) + "[]"
		for e := range fields(f.Type.Elem()) {
			fmt.Fprintf(b, "| `%s.%s` | %s | %s |\n", key, keyOf(e), kindName(e.Type.Kind()), e.Tag.Get("help"))
		}
		elementRows(b, f.Type.Elem(), key+".")
	}
}

// valueOf returns the value of a key such as tls.cert.
func valueOf(v reflect.Value, key string) reflect.Value {
	for name := range strings.SplitSeq(key, ".") {
		for f := range fields(v.Type()) {
			if keyOf(f) == name {
				v = v.FieldByIndex(f.Index)
				break
			}
		}
	}
	return v
}

func kindName(k reflect.Kind) string {
	switch k {
	case reflect.Slice:
		return "list"
	case reflect.Int:
		return "number"
	}
	return k.String()
}

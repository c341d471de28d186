package nodecmd

import (
	"strings"
	"text/template"
)

// setupView is the data of setupSteps.
type setupView struct {
	setupResult
	Program, Domain string
}

// setupSteps is the report that setup prints.
var setupSteps = template.Must(template.New("").Funcs(template.FuncMap{"arg": shellArg}).Parse(
	`{{if .Restored}}
{{end}}Created the node {{.Node}} in {{.Data}}, with the {{if .Restored}}restored{{else}}closed{{end}} app {{.App}}.
{{if eq .Certificate "acme"}}
The node requests its web certificate when it starts. TCP port 443 of {{.Domain}}
must reach it from the internet.
{{else if .CA}}` + trustLocalCA + `{{end}}
Start the node:

  {{.Program}} run --data {{arg .Data}}

In another terminal, print invitations to the chat page for two users:
{{if not .ChatPage}}
  {{.Program}} apps set {{.App}} --chat-page --data {{arg .Data}}{{end}}
  {{.Program}} apps invite {{.App}} alice bob --data {{arg .Data}}
{{if .ChatPage}}
The chat is at {{.URL}}. To add newcomers to channels, or to let users
invite colleagues, see --default-rooms and --user-invites of "apps set".
{{end}}
Give {{.EnvFile}} to your backend. It holds the URL {{.URL}} and the
secret key {{.KeyID}}, which signs your users' tokens.

Move {{.Offline}} to offline storage. It holds the root keys, which you need
only to add a region{{if .CA}} or to renew the web certificate{{end}}.

Next, add nodes and regions: https://github.com/starling-im/starling/blob/main/docs/guide/production.md
`))

// shellArg quotes s for a POSIX shell, unless it needs no quotes.
func shellArg(s string) string {
	if !strings.ContainsAny(s, " \t\n'\"$`&|;<>()*?[]#~!{}") {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}

// trustLocalCA is the part of a report that says how to install the local CA.
const trustLocalCA = `
Trust the local CA on each device that connects. It can sign only for {{.Domain}}.

  Linux, Chrome  mkdir -p ~/.pki/nssdb && certutil -d sql:$HOME/.pki/nssdb -A -t C,, -n starling-{{.Domain}} -i {{arg .CA}}
  macOS          sudo security add-trusted-cert -d -k /Library/Keychains/System.keychain {{arg .CA}}
  Windows        certutil -user -addstore Root {{arg .CA}}
  Firefox        Settings > Privacy & Security > View Certificates > Authorities > Import
  Node           export NODE_EXTRA_CA_CERTS={{arg .CA}}
`

package ssocmd

import (
	"cmp"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

const (
	maxSecretBytes = 4 << 10
	minGrace       = 5 * time.Minute
	maxGrace       = 365 * 24 * time.Hour
)

// allowEveryone is the value of --allow that admits every account of the provider.
const allowEveryone = "everyone"

// putFlags are the flags of sso put.
type putFlags struct {
	settings     admin.SSOSettings
	secretFile   string
	public       bool
	allow, roles []string
	siteGrace    time.Duration
	outageGrace  time.Duration
	keeper       *cli.Keeper
}

func (a *app) putCommand() *cobra.Command {
	var p putFlags
	cmd := &cobra.Command{
		Use: "put ISSUER", Short: "Add or change a login",
		Long: `Add or change a login. A node reads the provider's endpoints from the address ISSUER.
Register the printed redirect URIs at the provider. With the same ISSUER, a login keeps the
settings that you omit, but needs --secret-file or --public again.

A chat's login needs --allow, and the console's admits only those with a --role.

A change of the issuer, client ID, user claim or roles ends the existing sign-ins.`,
		Example: `  edge-node sso put https://id.example.com --app demo --url https://chat.example.com --client-id chat --secret-file chat.secret --allow groups=staff
  edge-node sso put https://id.example.com --console --url https://chat.example.com --client-id console --secret-file console.secret --role admin:groups=ops`,
		Args: cli.RequireArgs("ISSUER"), ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			if p.settings.Issuer = args[0]; a.console && !cmd.Flags().Changed("name-claim") {
				p.settings.NameClaim = ""
			}
			err := cmp.Or(checkGrace(cmd, "site-grace", p.siteGrace), checkGrace(cmd, "outage-grace", p.outageGrace))
			if err != nil {
				return err
			}
			if err := p.complete(a.Stdin); err != nil {
				return err
			}
			stored, err := cli.Stored(cli.CallOp(cmd.Context(), a.App, admin.SSO, admin.SSOArgs{App: a.target()}))
			if err != nil {
				return err
			}
			if stored != nil {
				p.keepStored(stored.SSOSettings)
				p.keeper.Report(a.App)
			}
			if p.settings.ClientID == "" || len(p.settings.URLs) == 0 {
				return cli.Usagef("pass --url and --client-id")
			}
			info, err := cli.CallOp(cmd.Context(), a.App, admin.PutSSO, admin.PutSSOArgs{App: a.target(), Settings: p.settings})
			if err != nil {
				return err
			}
			return a.print(info)
		},
	}
	f := cmd.Flags()
	f.StringSliceVar(&p.settings.URLs, "url", nil, "addresses at which browsers reach the cluster and its sites")
	f.StringVar(&p.settings.ClientID, "client-id", "", "ID of the client at the provider")
	f.StringSliceVar(&p.settings.Scopes, "scopes", nil, "scopes to request (default: profile, email and, if offered, offline_access for a chat and groups for a rule)")
	f.StringVar(&p.settings.Prompt, "prompt", "", "prompt of login requests: consent, login, select_account or none (default: consent if a refresh token needs it)")
	f.StringVar(&p.settings.UserClaim, "user-claim", "sub", "claim with the user ID, or with the name in the console")
	f.StringVar(&p.settings.NameClaim, "name-claim", "name", "chat: claim with the display name")
	f.StringVar(&p.settings.HomeClaim, "home-claim", "", "chat: claim with the user's site or region")
	f.StringArrayVar(&p.allow, "allow", nil, "chat: whom to admit, as CLAIM=VALUE or everyone; repeat for alternatives")
	f.DurationVar(&p.siteGrace, "site-grace", 0, "chat: how long a cut-off site relies on the provider's last answer (default: 240h)")
	f.DurationVar(&p.outageGrace, "outage-grace", 0,
		"chat: how long nodes rely on the provider's last answer while it does not respond (default: 4h)")
	f.StringArrayVar(&p.roles, "role", nil, "console: ROLE[@APP]:CLAIM=VALUE; repeat it, and the first match applies")
	f.VisitAll(func(flag *pflag.Flag) { cli.Must(cmd.RegisterFlagCompletionFunc(flag.Name, cobra.NoFileCompletions)) })
	f.BoolVar(&p.public, "public", false, "the client has no secret")
	f.StringVar(&p.secretFile, "secret-file", "", "file with the client secret, or - for standard input")
	cli.Must(cmd.MarkFlagFilename("secret-file"))
	p.keeper = cli.NewKeeper(cmd, keptSettings...)
	return cmd
}

func checkGrace(cmd *cobra.Command, flag string, grace time.Duration) error {
	if cmd.Flags().Changed(flag) && (grace < minGrace || grace > maxGrace) {
		return cli.Usagef("invalid --%s %v: must be between %v and %v", flag, grace, minGrace, maxGrace)
	}
	return nil
}

var keptSettings = []string{
	"scopes", "prompt", "user-claim", "name-claim", "home-claim", "allow", "site-grace", "outage-grace", "role",
}

// defaultChatScopes are those that a node chooses for a chat without a rule on groups.
var defaultChatScopes = []string{"openid", "profile", "email", "offline_access"}

// keepStored fills in the omitted flags. Rules that suit one provider could admit anybody at another.
func (p *putFlags) keepStored(stored admin.SSOSettings) {
	k, s := p.keeper, &p.settings
	if strings.TrimSuffix(s.Issuer, "/.well-known/openid-configuration") != stored.Issuer {
		return
	}
	if !slices.Equal(stored.Scopes, defaultChatScopes) { // the node chooses anew, since a new rule may need a scope
		cli.Keep(k, "scopes", &s.Scopes, stored.Scopes)
	}
	cli.Keep(k, "url", &s.URLs, stored.URLs)
	cli.Keep(k, "client-id", &s.ClientID, stored.ClientID)
	cli.Keep(k, "prompt", &s.Prompt, stored.Prompt)
	cli.Keep(k, "user-claim", &s.UserClaim, stored.UserClaim)
	cli.Keep(k, "name-claim", &s.NameClaim, stored.NameClaim)
	cli.Keep(k, "home-claim", &s.HomeClaim, stored.HomeClaim)
	cli.Keep(k, "allow", &s.Allow, stored.Allow)
	cli.Keep(k, "allow", &s.Everyone, stored.Everyone)
	cli.Keep(k, "site-grace", &s.SiteGraceSeconds, stored.SiteGraceSeconds)
	cli.Keep(k, "outage-grace", &s.OutageGraceSeconds, stored.OutageGraceSeconds)
	cli.Keep(k, "role", &s.Roles, stored.Roles)
}

// complete adds the other flags to the settings.
func (p *putFlags) complete(stdin io.Reader) error {
	if p.public == (p.secretFile != "") {
		return cli.Usagef("pass either --secret-file or --public")
	}
	p.settings.SiteGraceSeconds = uint32(p.siteGrace.Seconds())
	p.settings.OutageGraceSeconds = uint32(p.outageGrace.Seconds())
	for _, text := range p.allow {
		if text == allowEveryone {
			p.settings.Everyone = true
			continue
		}
		m, ok := parseMatch(text)
		if !ok {
			return cli.Usagef("invalid --allow %q: use CLAIM=VALUE, such as groups=staff, or everyone", text)
		}
		p.settings.Allow = append(p.settings.Allow, m)
	}
	for _, text := range p.roles {
		r, ok := parseRole(text)
		if !ok {
			return cli.Usagef("invalid --role %q: use ROLE[@APP]:CLAIM=VALUE, such as admin:groups=ops", text)
		}
		p.settings.Roles = append(p.settings.Roles, r)
	}
	if p.public {
		return nil
	}
	return p.readSecret(stdin)
}

func parseMatch(text string) (admin.SSOMatch, bool) {
	claim, value, _ := strings.Cut(text, "=")
	return admin.SSOMatch{Claim: claim, Value: value}, claim != "" && value != ""
}

func parseRole(text string) (admin.SSORole, bool) {
	grant, condition, _ := strings.Cut(text, ":")
	role, app, limited := strings.Cut(grant, "@")
	m, ok := parseMatch(condition)
	// An unset shell variable after the @ must not make operators.
	return admin.SSORole{SSOMatch: m, Role: role, App: app}, ok && limited == (app != "")
}

func (p *putFlags) readSecret(from io.Reader) error {
	if p.secretFile != "-" {
		file, err := os.Open(p.secretFile)
		if err != nil {
			return err
		}
		defer file.Close()
		from = file
	}
	secret, err := io.ReadAll(io.LimitReader(from, maxSecretBytes+1))
	p.settings.ClientSecret = strings.TrimSpace(string(secret))
	if err == nil && (p.settings.ClientSecret == "" || len(secret) > maxSecretBytes) {
		return cli.Usagef("--secret-file must hold 1 to %d bytes", maxSecretBytes)
	}
	return err
}

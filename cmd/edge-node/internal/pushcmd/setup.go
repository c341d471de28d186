package pushcmd

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	push "github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/textfile"
)

// setupFlags are the flags of "push setup".
type setupFlags struct {
	subject, keyFile, keyID, teamID, topic, serviceAccount, url string
}

// providerFlags lists the flags of each provider, and whether they are required.
var providerFlags = map[string]map[string]bool{
	push.WebPush: {"subject": true, "key-file": false},
	push.APNs:    {"key-file": true, "key-id": false, "team-id": true, "topic": true, "url": false},
	push.FCM:     {"service-account": true, "url": false},
	push.Other:   {},
}

var appleKeyFile = regexp.MustCompile(`^AuthKey_([A-Z0-9]{10})\.p8$`)

func (a *app) setupCommand() *cobra.Command {
	var f setupFlags
	cmd := &cobra.Command{
		Use: "setup PROVIDER", Short: "Set up a push provider", Args: cli.RequireArgs("PROVIDER"),
		ValidArgsFunction: oneOf(push.WebPush, push.APNs, push.FCM, push.Other),
		Long: `Set up a push provider for an app, or replace its settings. Keys are stored encrypted
and are never shown again. PROVIDER is one of:

  webpush  browsers and UnifiedPush; the app's VAPID key is generated once, or imported
  apns     Apple devices
  fcm      Firebase Cloud Messaging
  other    no key; lets devices register for the "offline" webhook`,
		Example: `  edge-node push setup webpush --subject mailto:ops@example.com
  edge-node push setup apns --key-file AuthKey_ABC123DEFG.p8 --team-id DEF123GHIJ --topic com.example.chat
  edge-node push setup fcm --service-account service-account.json`,
		RunE: func(cmd *cobra.Command, args []string) error {
			provider := args[0]
			if provider == push.UnifiedPush {
				provider = push.WebPush
			}
			if err := checkFlags(provider, cmd.Flags()); err != nil {
				return err
			}
			change, err := f.change(provider)
			if err != nil {
				return err
			}
			return a.configure(cmd, change)
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&f.subject, "subject", "", "webpush: your contact for push services, a mailto: address or an https: URL")
	flags.StringVar(&f.keyFile, "key-file", "", "apns: the .p8 file with the signing key; webpush: a private VAPID key in base64url or PEM, which replaces the app's")
	flags.StringVar(&f.keyID, "key-id", "", "apns: the key's ID (default: from a file name such as AuthKey_ID.p8)")
	flags.StringVar(&f.teamID, "team-id", "", "apns: the ID of the developer team")
	flags.StringVar(&f.topic, "topic", "", "apns: the app's bundle ID, or several with commas; the first is the default for devices")
	flags.StringVar(&f.serviceAccount, "service-account", "", "fcm: the JSON key file of a service account")
	flags.StringVar(&f.url, "url", "", "apns, fcm: a server to use in place of the provider's")
	cli.Must(cmd.MarkFlagFilename("key-file"))
	cli.Must(cmd.MarkFlagFilename("service-account", "json"))
	return cmd
}

// checkFlags refuses a missing flag, and a flag of another provider.
func checkFlags(provider string, flags *pflag.FlagSet) error {
	own, ok := providerFlags[provider]
	if !ok {
		return cli.Usagef("unknown provider %q: use webpush, apns, fcm or other", provider)
	}
	all := map[string]bool{}
	for _, names := range providerFlags {
		maps.Copy(all, names)
	}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		switch required, applies := own[name]; {
		case !applies && flags.Changed(name):
			return cli.Usagef("--%s does not apply to %s", name, provider)
		case required && flags.Lookup(name).Value.String() == "":
			return cli.Usagef("%s requires --%s", provider, name)
		}
	}
	return nil
}

// change reads a provider's key file. It checks the key here, so that a wrong file is sent nowhere.
func (f setupFlags) change(provider string) (c admin.PushChange, err error) {
	switch provider {
	case push.WebPush:
		c.WebPush = &admin.WebPushSetup{Subject: f.subject}
		if f.keyFile == "" {
			break
		}
		key, err := textfile.ReadPEM(f.keyFile)
		if err != nil {
			return c, err
		}
		c.WebPush.PrivateKey = string(key)
		if _, err := push.ParseVAPIDKey(c.WebPush.PrivateKey); err != nil {
			return c, fmt.Errorf("cannot set up webpush with %s: %w", f.keyFile, err)
		}
	case push.APNs:
		key, err := textfile.ReadPEM(f.keyFile)
		if err != nil {
			return c, err
		}
		if match := appleKeyFile.FindStringSubmatch(filepath.Base(f.keyFile)); match != nil {
			f.keyID = cmp.Or(f.keyID, match[1])
		}
		if f.keyID == "" {
			return c, cli.Usagef("apns requires --key-id, because the name of %s does not contain it", f.keyFile)
		}
		topics := strings.Split(f.topic, ",")
		c.APNs = &admin.APNsSetup{Key: string(key), KeyID: f.keyID, TeamID: f.teamID, Topic: topics[0], URL: f.url}
		if len(topics) > 1 {
			c.APNs.OtherTopics = new(topics[1:])
		}
		if _, err := push.NewAPNsKey(*c.APNs); err != nil {
			return c, fmt.Errorf("cannot set up apns with %s: %w", f.keyFile, err)
		}
	case push.FCM:
		account, err := textfile.Read(f.serviceAccount)
		if err != nil {
			return c, err
		}
		c.FCM = &admin.FCMSetup{ServiceAccount: string(account), URL: f.url}
		if _, err := push.NewServiceAccount(*c.FCM); err != nil {
			return c, fmt.Errorf("cannot set up fcm with %s: %w", f.serviceAccount, err)
		}
	}
	return c, nil
}

func (a *app) disableCommand() *cobra.Command {
	return &cobra.Command{
		Use: "disable PROVIDER", Short: "Turn off a push provider", Args: cli.RequireArgs("PROVIDER"),
		ValidArgsFunction: oneOf(push.WebPush, push.APNs, push.FCM),
		Long: `Turn off webpush, apns or fcm for an app, and delete the APNs or FCM key. Devices stay
registered and the VAPID key is kept, so they work again after "edge-node push setup".`,
		Example: "  edge-node push disable fcm",
		RunE:    func(cmd *cobra.Command, args []string) error { return a.configure(cmd, admin.PushChange{Remove: args}) },
	}
}

func (a *app) privacyCommand() *cobra.Command {
	levels := []string{admin.PushPrivacyText, admin.PushPrivacySender, admin.PushPrivacyNone, admin.PushPrivacyDefault}
	return &cobra.Command{
		Use: "privacy LEVEL", Short: "Choose what notifications reveal", Args: cli.RequireArgs("LEVEL"), ValidArgsFunction: oneOf(levels...),
		Long: `Choose what an app's notifications reveal. Apple and Google can read what is sent through
APNs and FCM. LEVEL is one of:

  text     the title, the sender and the text
  sender   the title and the sender
  none     only that there is a message
  default  none for encrypted apps and rooms bound to regions, and otherwise text`,
		Example: "  edge-node push privacy sender",
		RunE: func(cmd *cobra.Command, args []string) error {
			if !slices.Contains(levels, args[0]) {
				return cli.Usagef("unknown privacy level %q: use text, sender, none or default", args[0])
			}
			return a.configure(cmd, admin.PushChange{Privacy: args[0]})
		},
	}
}

func (a *app) sharingCommand() *cobra.Command {
	return &cobra.Command{
		Use: "sharing MODE", Short: "Choose whether users can share a device", Args: cli.RequireArgs("MODE"),
		ValidArgsFunction: oneOf("on", "off"),
		Long: `Choose what happens when a user registers a push address that another user has. MODE is one of:

  off  the other user loses it, so a phone's next user sees none of their messages (default)
  on   both are notified, for apps in which several users can be signed in at once

A registration overrides this with "exclusive" or "shared".`,
		Example: "  edge-node push sharing on",
		RunE: func(cmd *cobra.Command, args []string) error {
			if args[0] != "on" && args[0] != "off" {
				return cli.Usagef("unknown mode %q: use on or off", args[0])
			}
			return a.configure(cmd, admin.PushChange{SharedDevices: new(args[0] == "on")})
		},
	}
}

func (a *app) showCommand() *cobra.Command {
	return &cobra.Command{
		Use: "show [APP]", Short: "Show an app's push settings", Args: cli.AtMostOne,
		Long:    "Show an app's push providers, its public VAPID key and its privacy level. Private keys are never shown.",
		Example: "  edge-node push show\n  edge-node push show shop --json",
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				if a.user.App != "" && a.user.App != args[0] {
					return cli.Usagef("APP is %q, but --app is %q", args[0], a.user.App)
				}
				a.user.App = args[0]
			}
			info, err := call(cmd, a, admin.PushConfig, admin.PushConfigArgs{})
			if err != nil {
				return err
			}
			return a.printConfig(info)
		},
	}
}

func (a *app) configure(cmd *cobra.Command, change admin.PushChange) error {
	info, err := call(cmd, a, admin.ConfigurePush, admin.ConfigurePushArgs{Change: change})
	if err != nil {
		return err
	}
	if ignored(change, info) {
		return errors.New("the node ignored the VAPID key, the further topics or the sharing: upgrade it, and repeat the command")
	}
	return a.printConfig(info)
}

// ignored reports whether a node has dropped the fields of a change that older releases lack.
func ignored(change admin.PushChange, result admin.PushConfigInfo) bool {
	if change.SharedDevices != nil {
		return *change.SharedDevices != result.SharedDevices
	}
	if c := change.WebPush; c != nil && c.PrivateKey != "" {
		raw, _ := push.ParseVAPIDKey(c.PrivateKey) // checked when it was read
		key, err := push.NewVAPID(c.Subject, raw)
		return err != nil || key.PublicKey != result.WebPush.PublicKey
	}
	return change.APNs != nil && change.APNs.OtherTopics != nil && result.APNs.OtherTopics == nil
}

func (a *app) printConfig(info admin.PushConfigInfo) error {
	if a.JSON {
		return a.PrintJSON(info)
	}
	if !info.Enabled {
		_, err := fmt.Fprintf(a.Stdout, "app %s has not set up push: see \"edge-node push setup --help\"\n", cell(info.App))
		return err
	}
	at := func(url string) string {
		if url == "" {
			return ""
		}
		return ", at " + url
	}
	webPush, apns, fcm := "off", "off", "off"
	if p := info.WebPush; p != nil {
		webPush = fmt.Sprintf("subject %s, public key %s", p.Subject, p.PublicKey)
	}
	if p := info.APNs; p != nil {
		apns = fmt.Sprintf("topic %s, team %s, key %s%s", strings.Join(p.Topics(), ","), p.TeamID, p.KeyID, at(p.URL))
	}
	if p := info.FCM; p != nil {
		fcm = fmt.Sprintf("project %s, account %s%s", p.ProjectID, p.ClientEmail, at(p.URL))
	}
	w := tabwriter.NewWriter(a.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintf(w, "app\t%s\nprivacy\t%s\nwebpush\t%s\napns\t%s\nfcm\t%s\n", cell(info.App), cell(info.Privacy), cell(webPush), cell(apns), cell(fcm))
	if info.SharedDevices {
		fmt.Fprintln(w, "sharing\ton")
	}
	return w.Flush()
}

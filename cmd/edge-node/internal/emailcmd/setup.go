package emailcmd

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/internal/textfile"
)

const (
	maxFileBytes       = 16 << 10
	minDelay, maxDelay = time.Second, 24 * time.Hour
)

// setupFlags are the flags of email setup.
type setupFlags struct {
	settings                               admin.EmailSettings
	to                                     string
	delay                                  time.Duration
	passwordFile, refreshTokenFile, caFile string
}

func (a *app) setupCommand() *cobra.Command {
	var s setupFlags
	cmd := &cobra.Command{
		Use: "setup HOST[:PORT]", Short: "Set up a relay, and send a test mail",
		Long: `Send a test mail through the SMTP relay at HOST. If the relay accepts it, store all of
these settings in place of the present ones.

Every node connects to the relay. One in a private network, or without TLS, must be in the
nodes' hook_networks. The default port is 587, or 465 for tls and 25 for none.`,
		Example: `  edge-node email setup smtp.example.com --app demo --from chat@example.com --to ops@example.com \
    --user chat@example.com --password-file smtp.password`,
		Args: cli.RequireArgs("HOST[:PORT]"),
		RunE: func(cmd *cobra.Command, args []string) error {
			s.settings.Relay = args[0]
			if err := s.complete(a.Stdin); err != nil {
				return err
			}
			return a.setUp(cmd, &s)
		},
	}
	f, e := cmd.Flags(), &s.settings
	f.StringVar(&e.From, "from", "", `sender of the mails, such as "Chat <chat@example.com>"`)
	f.StringVar(&s.to, "to", "", "address that gets the test mail")
	f.StringVar(&e.URL, "url", "", "URL at which browsers reach the cluster (default: the address that a node advertises)")
	f.StringVar(&e.Security, "security", "", "starttls, tls or none (default: tls on port 465, otherwise starttls)")
	f.StringVar(&e.User, "user", "", "user of the login, if the relay needs one")
	f.StringVar(&e.TokenURL, "oauth-token-url", "", "log in with XOAUTH2, with access tokens from this URL")
	f.StringVar(&e.ClientID, "oauth-client-id", "", "client ID for XOAUTH2; the password is the client secret")
	f.StringVar(&e.Scope, "oauth-scope", "", "scope of the access tokens")
	f.DurationVar(&s.delay, "delay", 15*time.Minute, "how long a message stays unread before it is mailed")
	f.VisitAll(func(flag *pflag.Flag) { cli.Must(cmd.RegisterFlagCompletionFunc(flag.Name, cobra.NoFileCompletions)) })
	a.addSiteFlag(cmd, "give this site a relay of its own, which it also uses while it is offline")
	f.StringVar(&s.passwordFile, "password-file", "", "file with the password, or - for standard input")
	f.StringVar(&s.refreshTokenFile, "oauth-refresh-token-file", "", "file with a refresh token for XOAUTH2")
	f.StringVar(&s.caFile, "ca-file", "", "PEM file with the authority of the relay's certificate, if that is private")
	for _, name := range []string{"password-file", "oauth-refresh-token-file", "ca-file"} {
		cli.Must(cmd.MarkFlagFilename(name))
	}
	return cmd
}

func (a *app) setUp(cmd *cobra.Command, s *setupFlags) error {
	if s.settings.URL == "" {
		if a.site != "" {
			return cli.Usagef("--site needs --url with the address at which browsers reach the site")
		}
		mesh, err := a.LoadContext()
		if err != nil {
			return err
		}
		s.settings.URL = cli.HTTPSURL(cmp.Or(mesh.ClientAddr, mesh.Nodes[0].Addr))
	}
	request := admin.PutEmailArgs{App: a.name, Settings: s.settings, To: s.to, Site: a.site}
	relay, err := cli.CallOp(cmd.Context(), a.App, admin.PutEmail, request)
	if err != nil {
		return err
	}
	if a.JSON {
		return a.PrintJSON(relay)
	}
	if err := a.printRelays([]admin.EmailRelay{relay}); err != nil {
		return err
	}
	_, err = fmt.Fprintf(a.Stdout, "\nThe relay has accepted a test mail to %s. Check that it arrives, and not as spam.\n",
		cli.Printable(s.to))
	return err
}

// complete adds the other flags to the settings.
func (s *setupFlags) complete(stdin io.Reader) error {
	e := &s.settings
	switch {
	case e.From == "" || s.to == "":
		return cli.Usagef("pass --from with the sender's address, and --to with an address for the test mail")
	case (e.User == "") != (s.passwordFile == ""):
		return cli.Usagef("pass both --user and --password-file, or neither")
	case s.delay < minDelay || s.delay > maxDelay:
		return cli.Usagef("invalid --delay %v: must be between %v and %v", s.delay, minDelay, maxDelay)
	}
	e.DelaySeconds = uint32(s.delay.Seconds())
	return cmp.Or(
		readFlagFile(&e.Password, "password-file", s.passwordFile, stdin),
		readFlagFile(&e.RefreshToken, "oauth-refresh-token-file", s.refreshTokenFile, stdin),
		readFlagFile(&e.CA, "ca-file", s.caFile, stdin),
	)
}

// readFlagFile stores the text of the file that a flag names, if it names one.
func readFlagFile(text *string, flag, path string, from io.Reader) error {
	if path == "" {
		return nil
	}
	if path != "-" {
		file, err := os.Open(path)
		if err != nil {
			return fmt.Errorf("cannot read --%s: %w", flag, err)
		}
		defer file.Close()
		from = file
	}
	decoded, err := textfile.NewReader("--"+flag, from)
	if err != nil {
		return err
	}
	data, err := io.ReadAll(io.LimitReader(decoded, maxFileBytes+1))
	if err != nil {
		return fmt.Errorf("cannot read --%s: %w", flag, err)
	}
	// A password may begin or end with a space.
	*text = strings.TrimRight(string(data), "\r\n")
	if *text == "" || len(data) > maxFileBytes {
		return cli.Usagef("--%s must hold 1 to %d bytes", flag, maxFileBytes)
	}
	return nil
}

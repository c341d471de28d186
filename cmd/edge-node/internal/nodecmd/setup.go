package nodecmd

import (
	"cmp"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/datacmd"
	"github.com/starling-im/starling/cmd/edge-node/internal/home"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/identity"
)

const (
	// appEnvFile holds the settings that the app's backend needs.
	appEnvFile = "app.env"
	nodePort   = "7400"
)

// setupOptions are the flags of setup.
type setupOptions struct {
	domain, app, region string
	listen, advertise   string
	publicAddress       string
	chat                bool
	certificate         certificateOptions
	contentKeys         string
	restore             datacmd.SetupRestore
}

// setupResult is the output of setup.
type setupResult struct {
	Node    string `json:"node"`
	Data    string `json:"data"`
	Offline string `json:"offline"`
	URL     string `json:"url"`
	App     string `json:"app"`
	KeyID   string `json:"key_id"`
	EnvFile string `json:"env_file"` // holds the key's secret
	// Certificate is the source of the web certificate: acme, files or local.
	Certificate string `json:"certificate"`
	CA          string `json:"ca,omitempty"` // the local CA's certificate
	ChatPage    bool   `json:"chat_page"`
	// Restored is the result of --restore.
	Restored *backup.Restored `json:"restored,omitempty"`
}

const setupLong = `Create the data folder of a production node. The node is the first one of a new
cluster. It has a web certificate for the domain, and one closed app: a room exists
only after somebody creates it. The app's key is written to app.env in the data folder.

The web certificate comes from one of three sources:

  (default)      A new local CA, limited to this domain. Install the CA on
                 each device; setup prints how.
  --acme         Let's Encrypt, renewed automatically. TCP port 443 of the domain must
                 reach this node from the internet. You accept the CA's terms of service.
  --cert, --key  Your own PEM files. The node reloads them when they change.

For a cluster that will grow, give this node a name of its own with --public-address. The
domain is then the shared name of all nodes, and those that join get their web
certificates from the cluster.

With --restore, setup also restores all apps of a backup into the new node. --app and
--region then default to those in the backup. The old keys stay valid beside the new one.

The data folder (--data, default "data") must be empty or absent. Setup does not leave
the node running.`

func (a *app) setupCommand() *cobra.Command {
	var o setupOptions
	cmd := &cobra.Command{
		Use: "setup", Short: "Create a production node with a web certificate and an app", GroupID: cli.GroupNodes,
		Long: setupLong,
		Example: `  edge-node setup --domain chat.example.com --app myapp --acme
  edge-node setup --domain chat.example.com --public-address fra-1.chat.example.com:443 --app myapp --acme
  edge-node setup --domain localhost --app myapp --chat --data ./node
  edge-node setup --domain chat.example.com --app myapp --cert fullchain.pem --key privkey.pem
  edge-node setup --domain chat.example.com --acme --restore s3://bucket/starling --restore-key backup.key --live`,
		Args: cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return a.setup(cmd, &o) },
	}
	f := cmd.Flags()
	f.StringVar(&o.domain, "domain", "", "host name or IP address at which browsers reach this node (required)")
	f.StringVar(&o.publicAddress, "public-address", "", "host:port at which clients reach this node alone; makes --domain the shared name of all nodes")
	f.StringVar(&o.app, "app", "", "name of the app to create (required)")
	f.BoolVar(&o.chat, "chat", false, "serve the chat page for the app, with a team's defaults: calls, Web Push, user search, and deleting messages at any time")
	f.StringVar(&o.region, "region", "main", "region of this node, such as fra")
	f.StringVar(&o.listen, "listen", "", `host:port to listen on, for TCP and UDP (default: the port of --public-address, or else ":7400", or ":443" with --acme)`)
	f.StringVar(&o.advertise, "advertise", "", "host:port at which other nodes reach this node (default: --public-address, or else the domain and the port of --listen)")
	f.StringVar(&o.contentKeys, "content-keys", "", "file with the keys that encrypt message content at rest")
	o.certificate.flags(cmd)
	o.restore.AddFlags(cmd)
	return cmd
}

func (a *app) setup(cmd *cobra.Command, o *setupOptions) error {
	if err := o.openBackup(cmd); err != nil {
		return err
	}
	if err := o.check(); err != nil {
		return err
	}
	result, err := o.create(cmp.Or(a.Data, starling.DefaultConfig().Data))
	if err != nil {
		return fmt.Errorf("cannot set up the node: %w", err)
	}
	for _, host := range o.hosts() {
		if _, err := net.DefaultResolver.LookupHost(cmd.Context(), host); err != nil {
			a.Warn(fmt.Sprintf("%s does not resolve: point it to this machine in DNS or in the hosts file", host))
		}
	}
	var unrestored error
	if o.restore.Requested() {
		if result.Restored, unrestored = a.restoreInto(cmd.Context(), result.Data, o); result.Restored == nil {
			return fmt.Errorf(`the restore into %s is unfinished; start the node and use "backup restore", or delete the folder and repeat setup: %w`, result.Data, unrestored)
		}
	}
	if a.JSON {
		return cmp.Or(a.PrintJSON(result), unrestored)
	}
	_, err = fmt.Fprint(a.Stdout, setupSteps(result, o.domain, o.hosts()))
	return cmp.Or(err, unrestored)
}

// check validates the flags and fills in the defaults that depend on other flags.
func (o *setupOptions) check() error {
	o.domain = strings.ToLower(strings.TrimSuffix(o.domain, "."))
	switch {
	case o.domain == "":
		return cli.Usagef("--domain is required: give the name at which browsers reach this node, such as chat.example.com")
	case !isHost(o.domain):
		return cli.Usagef("invalid --domain %q: use a host name such as chat.example.com, without scheme, port or path (xn-- form if it is not ASCII)", o.domain)
	case o.app == "":
		return cli.Usagef("--app is required: give a name for your app, such as myapp")
	case o.app == directory.SystemApp:
		return cli.Usagef("invalid --app %q: the name is reserved for the cluster's operators", o.app)
	}
	if err := identity.CheckName("app", o.app); err != nil {
		return cli.Usagef("--app: %v", err)
	}
	if err := identity.CheckName("region", o.region); err != nil {
		return cli.Usagef("--region: %v", err)
	}
	if err := o.usePublicAddress(); err != nil {
		return err
	}
	if o.certificate.acme {
		o.listen = cmp.Or(o.listen, ":"+cli.HTTPSPort)
	}
	o.listen = cmp.Or(o.listen, ":"+nodePort)
	if _, port, _ := net.SplitHostPort(o.listen); !cli.IsAddr(o.listen) || port == "0" {
		return cli.Usagef("invalid --listen %q: use host:port or :port, such as :7400", o.listen)
	}
	if o.advertise != "" && !cli.IsAddr(o.advertise) {
		return cli.Usagef("invalid --advertise %q: use host:port, such as 10.0.0.1:7400", o.advertise)
	}
	if o.contentKeys != "" {
		path, err := filepath.Abs(o.contentKeys)
		if _, missing := os.Stat(path); cmp.Or(err, missing) != nil {
			return cli.Usagef("--content-keys: %v", cmp.Or(err, missing))
		}
		o.contentKeys = path
	}
	return o.certificate.check(o.domain)
}

// isHost reports whether s is an IP address or a lowercase DNS name.
func isHost(s string) bool {
	const maxName, maxLabel = 253, 63
	if ip := net.ParseIP(s); ip != nil {
		return !ip.IsUnspecified()
	}
	for label := range strings.SplitSeq(s, ".") {
		if label == "" || len(label) > maxLabel || strings.Trim(label, "-") != label || strings.Trim(label, "abcdefghijklmnopqrstuvwxyz0123456789-") != "" {
			return false
		}
	}
	return len(s) <= maxName
}

// create writes the data folder, or leaves nothing behind.
func (o *setupOptions) create(data string) (setupResult, error) {
	_, port, _ := net.SplitHostPort(cmp.Or(o.publicAddress, o.listen))
	public := net.JoinHostPort(o.domain, port)
	result := setupResult{
		Data: data, Offline: filepath.Join(data, OfflineFolder), URL: cli.HTTPSURL(public), App: o.app, KeyID: o.app + "-1",
		EnvFile: filepath.Join(data, appEnvFile), Certificate: o.certificate.source(), ChatPage: o.chat,
	}
	if result.Certificate == sourceLocal {
		result.CA = filepath.Join(data, webCAFile)
	}
	cluster := clusterOptions{
		dir: data, cluster: starling.DefaultConfig().Cluster, regions: []string{o.region}, listen: o.listen, addr: cmp.Or(o.advertise, public),
		survive: string(geo.SurviveNode), noApp: true, certLife: identity.NodeLife,
	}
	cluster.customize = func(cfg *starling.Config) error {
		secret := rand.Text() + rand.Text() // text, because JWT libraries take the secret as a string
		app := starling.App{
			Name: o.app, ChatPage: o.chat, Calls: o.chat,
			Keys: []starling.AppKey{{ID: result.KeyID, Secret: base64.StdEncoding.EncodeToString([]byte(secret))}},
		}
		if o.chat {
			app.TeamDomain = o.domain
		}
		cfg.Apps = append(cfg.Apps, app)
		cfg.ContentKeys = o.contentKeys
		if o.publicAddress != "" {
			cfg.PublicAddress, cfg.SharedAddress = o.publicAddress, public
		} else if cluster.addr != public {
			cfg.AdvertiseClients, cfg.CallAddress = []string{public}, public
		}
		env := fmt.Appendf(nil, "CHAT_URL=%s\nCHAT_APP=%s\nCHAT_KEY_ID=%s\nCHAT_KEY_SECRET=%s\n", result.URL, o.app, result.KeyID, secret)
		return errors.Join(o.certificate.install(cfg, o.domain), home.WriteFile(filepath.Join(cfg.Data, appEnvFile), env))
	}
	if err := cluster.check(); err != nil {
		return result, err
	}
	_, cfg, err := cluster.createAtomically()
	result.Node = cfg.Node
	return result, err
}

package nodecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/internal/shellcmd"
)

const offlineUsage = `folder that contains the root CA, or - to read its certificate and key from standard input (default: "offline" in the --data folder)`

// maxRootBytes limits the root CA on standard input.
const maxRootBytes = 64 << 10

func (a *app) sitesAddCommand() *cobra.Command {
	var site admin.AddSiteArgs
	var offline string
	var life time.Duration
	cmd := &cobra.Command{
		Use: "add SITE", Short: "Add a site, and print the command to run on its machine",
		Long: `Add a site, and print the command to run on each of its machines.

The root CA issues the site's signer, so pass its folder with --offline if you have moved
it. When the first node joins, the site gets its groups, and each app gets the rule that
keeps the rooms SITE/* there. If a residency rule covers those rooms, the command fails
unless you pass --exception.

Repeat the command to give a site more apps or three nodes, to get a new join token, or
to bring a removed site back on a new machine. An app cannot be taken from a site.`,
		Example: `  edge-node sites add plant --apps works --data ./fra-1
  edge-node sites add plant --apps works,shop --nodes 3 --offline /media/usb/offline`,
		Args: cli.RequireArgs("SITE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			switch err := identity.CheckName("site", args[0]); {
			case err != nil:
				return cli.Usagef("SITE: %v", err)
			case len(site.Apps) == 0 || slices.Contains(site.Apps, ""):
				return cli.Usagef("missing --apps: name the apps that the site may serve, such as --apps works")
			case site.Options.Nodes != 1 && site.Options.Nodes != directory.MaxSiteNodes:
				return cli.Usagef("invalid --nodes %d: a site has 1 node or %d", site.Options.Nodes, directory.MaxSiteNodes)
			case life < time.Second:
				return cli.Usagef("invalid --ttl %v: must be at least 1s", life)
			}
			site.Site, site.Options.TokenSeconds = args[0], int64(life.Seconds())
			return a.addSite(cmd.Context(), site, offline)
		},
	}
	f := cmd.Flags()
	f.StringSliceVar(&site.Apps, "apps", nil, "all apps that the site serves (required)")
	f.IntVar(&site.Options.Nodes, "nodes", 1, "number of nodes: 1 or 3")
	f.IntVar(&site.Options.Groups, "groups", 0, "number of groups of a new site (default 1)")
	f.BoolVar(&site.Options.ChatPage, "chat-page", true, "turn on the chat page of the apps, on all nodes")
	f.BoolVar(&site.Options.Limited, "limited", false, "limit a new site to its own rooms and users, and give it none of the apps' secrets")
	f.BoolVar(&site.Options.Exception, "exception", false, "exempt the rooms SITE/* from the apps' residency rules")
	f.DurationVar(&life, "ttl", 24*time.Hour, "lifetime of the join tokens (at most one week)")
	f.StringVar(&offline, "offline", "", offlineUsage)
	cli.Must(cmd.MarkFlagDirname("offline"))
	return cmd
}

func (a *app) addSite(ctx context.Context, site admin.AddSiteArgs, offline string) error {
	mesh, err := a.LoadContext()
	if err != nil {
		return err
	}
	signer, err := a.issueSiteSigner(site.Site, offline)
	if errors.Is(err, ErrNoRoot) && offline == "" && a.hasSigner(ctx, site.Site) {
		err = nil
	}
	if err != nil {
		return err
	}
	site.Options.SignerChain, site.Options.SignerKey = signer.Chain, signer.Key
	added, err := cli.CallOp(ctx, a.App, admin.AddSite, site)
	if err != nil {
		return err
	}
	for i, t := range added.Tokens {
		added.Tokens[i].Token = invitation(t.Token, cli.AddrsOf(mesh)[0])
	}
	if a.JSON {
		return a.PrintJSON(added)
	}
	fmt.Fprintf(a.Stdout, "Site %s serves %s. Its rooms are %[1]s/*.\n", site.Site, strings.Join(added.Site.Apps, ", "))
	if added.Site.Limited {
		fmt.Fprintln(a.Stdout, "It is limited to its own users. Its rooms have no webhooks, bots, functions or push notifications.")
	}
	if len(added.Tokens) == 0 {
		return nil
	}
	where := "this command on the site's machine"
	if len(added.Tokens) > 1 {
		where = "one of these commands on each new machine"
	}
	fmt.Fprintf(a.Stdout, "Before %s, run %s:\n\n", utcText(added.Tokens[0].Expires), where)
	for _, t := range added.Tokens {
		fmt.Fprintf(a.Stdout, "  %s\n",
			shellcmd.Format("edge-node sites join --data %s --token %s", site.Site, t.Token))
	}
	return nil
}

// hasSigner reports whether a site exists and is not locked out.
func (a *app) hasSigner(ctx context.Context, name string) bool {
	sites, _ := cli.CallOp(ctx, a.App, admin.Sites, admin.SitesArgs{Site: name})
	return len(sites) == 1 && sites[0].State != admin.SiteRemoved && sites[0].State != admin.SiteStolen
}

// siteSigner is a site's certificate authority in PEM, and the output of sites signer.
type siteSigner struct {
	Chain string `json:"signer_chain"`
	Key   string `json:"signer_key"`
}

func (a *app) issueSiteSigner(site, offline string) (siteSigner, error) {
	root, err := a.loadRoot(cmp.Or(offline, filepath.Join(a.Data, OfflineFolder)))
	if err != nil {
		return siteSigner{}, err
	}
	authority, err := root.ForSite(site, time.Now())
	if err != nil {
		return siteSigner{}, err
	}
	key, err := authority.KeyPEM()
	return siteSigner{string(authority.PEM()), string(key)}, err
}

func (a *app) loadRoot(dir string) (*identity.Authority, error) {
	if dir == "-" {
		text, err := io.ReadAll(io.LimitReader(a.Stdin, maxRootBytes))
		if err != nil {
			return nil, err
		}
		root, err := identity.Load(text, text)
		if err != nil {
			return nil, fmt.Errorf("%w: standard input must contain root.crt and root.key: %w", ErrNoRoot, err)
		}
		return root, nil
	}
	root, err := LoadAuthority(dir, "root")
	if errors.Is(err, fs.ErrNotExist) {
		root, err = LoadAuthority(dir, "ca") // its name in the folder of "edge-node dev"
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf(`%w: %s does not contain root.crt and root.key; use --offline to specify the offline folder from "edge-node cluster init"`, ErrNoRoot, dir)
	}
	return root, err
}

func (a *app) sitesSignerCommand() *cobra.Command {
	var offline string
	cmd := &cobra.Command{
		Use: "signer SITE", Short: "Issue a site's signer for the API, the console or Terraform",
		Long: `Issue a certificate authority for a site, and print it as JSON with its private key. The
API method AddSite, the console and the Terraform resource starling_site take it, so that
the root CA can stay offline. "sites add" issues a signer itself.

The command needs no running cluster.`,
		Example: "  edge-node sites signer plant --offline /media/usb/offline > plant-signer.json",
		Args:    cli.RequireArgs("SITE"),
		RunE: func(_ *cobra.Command, args []string) error {
			signer, err := a.issueSiteSigner(args[0], offline)
			if err != nil {
				return err
			}
			return a.PrintJSON(signer)
		},
	}
	cmd.Flags().StringVar(&offline, "offline", "", offlineUsage)
	cli.Must(cmd.MarkFlagDirname("offline"))
	return cmd
}

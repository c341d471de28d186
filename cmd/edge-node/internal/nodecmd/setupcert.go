package nodecmd

import (
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/home"
	"github.com/starling-im/starling/cmd/edge-node/internal/localca"
	"github.com/starling-im/starling/internal/textfile"
)

// The sources of a web certificate.
const (
	sourceACME  = "acme"
	sourceFiles = "files"
	sourceLocal = "local"
)

// The files of the local CA, in the data folder. Its key goes to the offline folder.
const (
	webCAFile    = "web-ca.crt"
	webCAKeyFile = "web-ca.key"
	webCertFile  = "web.crt"
	webKeyFile   = "web.key"
)

// certificateOptions are the flags of setup that choose the web certificate.
type certificateOptions struct {
	acme             bool
	email, directory string
	cert, key        string
}

func (o *certificateOptions) flags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.BoolVar(&o.acme, "acme", false, "get the web certificate from Let's Encrypt")
	f.StringVar(&o.email, "email", "", "contact address for the ACME account")
	f.StringVar(&o.directory, "acme-directory", "", "directory URL of another ACME server")
	f.StringVar(&o.cert, "cert", "", "PEM file with your web certificate and its chain")
	f.StringVar(&o.key, "key", "", "PEM file with the private key of --cert")
	cli.Must(cmd.MarkFlagFilename("cert"))
	cli.Must(cmd.MarkFlagFilename("key"))
}

func (o *certificateOptions) source() string {
	switch {
	case o.acme:
		return sourceACME
	case o.cert != "":
		return sourceFiles
	}
	return sourceLocal
}

// check reports flags that conflict, and files that browsers would reject for domain.
func (o *certificateOptions) check(domain string) error {
	switch {
	case (o.cert == "") != (o.key == ""):
		return cli.Usagef("--cert and --key must be given together")
	case o.acme && o.cert != "":
		return cli.Usagef("--acme and --cert cannot be combined: choose one source for the web certificate")
	case !o.acme && o.email+o.directory != "":
		return cli.Usagef("--email and --acme-directory need --acme")
	case o.directory != "" && !strings.HasPrefix(o.directory, "https://"):
		return cli.Usagef("invalid --acme-directory %q: use an https:// URL", o.directory)
	case o.acme && o.directory == "" && (net.ParseIP(domain) != nil || !strings.Contains(domain, ".")):
		return cli.Usagef("--acme needs a public domain name, not %q: leave out --acme to use a local CA", domain)
	case o.cert == "":
		return nil
	}
	pair, err := textfile.LoadX509KeyPair(o.cert, o.key)
	if err != nil {
		return fmt.Errorf("cannot load the certificate %s with the key %s: %w", o.cert, o.key, err)
	}
	if err := pair.Leaf.VerifyHostname(domain); err != nil {
		return fmt.Errorf("cannot use the certificate %s for %s: %w", o.cert, domain, err)
	}
	if time.Now().After(pair.Leaf.NotAfter) {
		return fmt.Errorf("the certificate %s expired on %s: renew it first", o.cert, pair.Leaf.NotAfter.Format(time.DateOnly))
	}
	return nil
}

// install configures the web certificate, and writes the files of a local CA.
func (o *certificateOptions) install(cfg *starling.Config, domain string) error {
	switch o.source() {
	case sourceACME:
		cfg.ACME.Names, cfg.ACME.Email = []string{domain}, o.email
		if o.directory != "" {
			cfg.ACME.Authority = o.directory
		}
		return nil
	case sourceFiles:
		cert, certErr := filepath.Abs(o.cert)
		key, keyErr := filepath.Abs(o.key)
		cfg.Web = starling.Web{Cert: cert, Key: key}
		return errors.Join(certErr, keyErr)
	}
	authority, web, err := localca.Issue(domain, time.Now())
	if err != nil {
		return err
	}
	cfg.Web = starling.Web{Cert: filepath.Join(cfg.Data, webCertFile), Key: filepath.Join(cfg.Data, webKeyFile)}
	return errors.Join(
		home.WriteFile(filepath.Join(cfg.Data, webCAFile), authority.Cert),
		home.WriteFile(filepath.Join(cfg.Data, OfflineFolder, webCAKeyFile), authority.Key),
		home.WriteFile(cfg.Web.Cert, web.Cert),
		home.WriteFile(cfg.Web.Key, web.Key),
	)
}

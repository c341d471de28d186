package nodecmd

import (
	"cmp"
	"net"
	"os"
	"strconv"
	"strings"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

// splitPublicAddress validates the value of --public-address.
func splitPublicAddress(addr string) (host, port string, err error) {
	host, port, _ = net.SplitHostPort(addr)
	host = strings.ToLower(strings.TrimSuffix(host, "."))
	if number, err := strconv.ParseUint(port, 10, 16); err != nil || number == 0 || !isHost(host) {
		return "", "", cli.Usagef("invalid --public-address %q: use host:port, such as fra-1.chat.example.com:443", addr)
	}
	return host, port, nil
}

// usePublicAddress derives a new node's --advertise and --listen from its public address, if it has one.
// Behind a proxy it does not, because that address may lead to several nodes.
func (o *joinOptions) usePublicAddress(l *loaded) error {
	behindProxy := len(l.Config.AdvertiseClients)+len(l.Config.TrustedProxies) > 0
	if l.Config.PublicAddress == "" || behindProxy {
		return nil
	}
	host, port, err := splitPublicAddress(l.Config.PublicAddress)
	if err != nil {
		return err
	}
	o.advertise = cmp.Or(o.advertise, net.JoinHostPort(host, port))
	if l.from["listen"] == fromDefault {
		l.Config.Listen = ":" + port
	}
	return nil
}

// persistentPublicAddress returns the public address to write to a new node's file; see persistentZone.
func persistentPublicAddress(cfg starling.Config) string {
	if cfg.PublicAddress == os.Getenv(EnvPrefix+"PUBLIC_ADDRESS") {
		return ""
	}
	return cfg.PublicAddress
}

// usePublicAddress validates --public-address, and derives --advertise and --listen from it.
func (o *setupOptions) usePublicAddress() error {
	if o.publicAddress == "" {
		return nil
	}
	host, port, err := splitPublicAddress(o.publicAddress)
	if err != nil {
		return err
	}
	o.publicAddress = net.JoinHostPort(host, port)
	o.advertise, o.listen = cmp.Or(o.advertise, o.publicAddress), cmp.Or(o.listen, ":"+port)
	_, parent, _ := strings.Cut(host, ".")
	if o.certificate.source() == sourceLocal && host != o.domain && parent != o.domain {
		return cli.Usagef("the local CA's certificate would not cover --public-address %s: use a direct subdomain of --domain, or --acme or --cert", host)
	}
	return o.certificate.check(host)
}

// hosts returns the names that must lead to the new node.
func (o *setupOptions) hosts() []string {
	if host, _, _ := net.SplitHostPort(o.publicAddress); host != "" && host != o.domain {
		return []string{o.domain, host}
	}
	return []string{o.domain}
}

package devcmd

import (
	"errors"
	"fmt"
	"io"
	"net"
	"slices"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

// lanUser is the user for other devices. The links for the other users stay on this machine.
const lanUser = "bob"

// lanHosts returns this machine's LAN addresses. The address of the default route is first,
// because phones are most likely in that network.
func lanHosts() ([]string, error) {
	interfaces, err := net.Interfaces()
	if err != nil {
		return nil, fmt.Errorf("--lan: %w", err)
	}
	var hosts []string
	for _, i := range interfaces {
		if i.Flags&net.FlagRunning == 0 || i.Flags&(net.FlagLoopback|net.FlagPointToPoint) != 0 { // tunnels do not lead to nearby devices
			continue
		}
		addrs, _ := i.Addrs() // the interface may be gone
		for _, a := range addrs {
			if n, ok := a.(*net.IPNet); ok && n.IP.To4() != nil && n.IP.IsGlobalUnicast() {
				hosts = append(hosts, n.IP.String())
			}
		}
	}
	if len(hosts) == 0 {
		return nil, errors.New("--lan: this machine has no reachable IPv4 address; connect it to the same network as the other device")
	}
	if i := slices.Index(hosts, defaultRouteAddr()); i > 0 {
		hosts[0], hosts[i] = hosts[i], hosts[0]
	}
	return hosts, nil
}

// defaultRouteAddr returns the source address of the default route, or "" if there is none. It
// sends nothing: the destination is reserved for documentation.
func defaultRouteAddr() string {
	conn, err := net.Dial("udp4", "203.0.113.1:9")
	if err != nil {
		return ""
	}
	defer conn.Close()
	return conn.LocalAddr().(*net.UDPAddr).IP.String()
}

// printInvitation prints a link for other devices, with its QR code and a security note.
func printInvitation(w io.Writer, link, life string) error {
	fmt.Fprintf(w, "\nOr chat as %s from another device on this network:\n\n", lanUser)
	if err := cli.PrintQRCode(w, link); err != nil {
		return err
	}
	fmt.Fprintf(w, "\n  %s\n\n", link)
	fmt.Fprintf(w, "This link uses unencrypted HTTP. Anyone on this network can read the messages, and anyone\nwith the link can act as %s for %s. Do not send anything private.\n", lanUser, life)
	return nil
}

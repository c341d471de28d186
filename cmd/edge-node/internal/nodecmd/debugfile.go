package nodecmd

import (
	"archive/tar"
	"cmp"
	"compress/gzip"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"time"

	"github.com/starling-im/starling/cmd/edge-node/internal/home"
	"github.com/starling-im/starling/internal/retry/addrrace"
)

// nodeClient returns an HTTPS client that trusts the cluster's nodes.
func nodeClient(mesh *home.Context) (*http.Client, error) {
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM([]byte(mesh.CA)) {
		return nil, errors.New("the context has no CA certificate")
	}
	return &http.Client{Transport: &http.Transport{
		TLSClientConfig: &tls.Config{RootCAs: roots, ServerName: mesh.ServerName, MinVersion: tls.VersionTLS13},
		DialContext:     func(ctx context.Context, _, addr string) (net.Conn, error) { return addrrace.TCP(ctx, addr) },
	}}, nil
}

// writeBundle writes the parts and a list of them to a new file that only its owner can read.
func writeBundle(to string, now time.Time, parts []bundlePart) (name string, size int64, err error) {
	folder := "starling-debug-" + now.Format("20060102T150405Z")
	name = cmp.Or(to, folder+".tar.gz")
	list, err := json.MarshalIndent(parts, "", "  ")
	if err != nil {
		return "", 0, err
	}
	file, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return "", 0, err
	}
	err = pack(file, folder, now, append(parts, bundlePart{Name: "parts.json", text: list}))
	if err == nil {
		size, err = file.Seek(0, io.SeekCurrent)
	}
	if err = errors.Join(err, file.Close()); err != nil {
		return "", 0, errors.Join(fmt.Errorf("cannot write %s: %w", name, err), os.Remove(name))
	}
	return name, size, nil
}

// checkBundleFile fails if the named file cannot be created, so that no profile is recorded in vain.
func checkBundleFile(name string) error {
	if name == "" {
		return nil
	}
	file, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(file.Close(), os.Remove(name))
}

// pack writes the parts that were fetched to an archive.
func pack(to io.Writer, folder string, now time.Time, parts []bundlePart) error {
	packed := gzip.NewWriter(to)
	files := tar.NewWriter(packed)
	for _, p := range parts {
		if p.Lacking != "" {
			continue
		}
		if err := files.WriteHeader(&tar.Header{Name: folder + "/" + p.Name, Mode: 0o600, Size: int64(len(p.text)), ModTime: now}); err != nil {
			return err
		}
		if _, err := files.Write(p.text); err != nil {
			return err
		}
	}
	return errors.Join(files.Close(), packed.Close())
}

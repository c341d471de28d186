// Package home stores contexts. A context has a cluster's addresses, its CA and the keys
// that sign tokens for it.
//
// Only the user can read a context file. Files are replaced atomically.
package home

import (
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/starling-im/starling/internal/atomicfile"
	"github.com/starling-im/starling/internal/textfile"
)

// Format is the version of the files that this package writes.
const Format = 1

// A Context is how to reach one mesh.
type Context struct {
	Format  int    `json:"format"`
	Name    string `json:"name"`
	Cluster string `json:"cluster"`
	// Instance tells one start of a mesh from the next, and from another that
	// has the same name. Temporary is the folder that goes with this start;
	// "" = none.
	Instance  string `json:"instance,omitempty"`
	Temporary string `json:"temporary,omitempty"`
	// App is where commands work unless told otherwise.
	App   string `json:"app"`
	Nodes []Node `json:"nodes"`
	// CA is the certificate, in PEM, that the nodes' certificates come from;
	// ServerName is what those are for.
	CA         string `json:"ca"`
	ServerName string `json:"server_name"`
	// WAN says that packets between regions take as long as over the sea.
	WAN bool `json:"wan,omitempty"`
	// Keys make tokens, by app. That of directory.SystemApp makes operators.
	Keys map[string]Key `json:"keys"`
	// Tokens are of the demo users, by user.
	Tokens map[string]string `json:"tokens,omitempty"`
	// ClientAddr is the host:port that a local node advertises to clients. It is not saved.
	ClientAddr string `json:"-"`
	// LocalAddr is where this machine reaches the first node, if that node does not listen at
	// its advertised address. It is not saved.
	LocalAddr string `json:"-"`
}

// A Node is one node of the mesh; Addr is host:port.
type Node struct {
	ID     string `json:"id"`
	Region string `json:"region"`
	Addr   string `json:"addr"`
}

// A Key signs tokens of an app.
type Key struct {
	ID     string `json:"id"`
	Secret []byte `json:"secret"`
}

// The errors of Load; each is wrapped in a sentence that says what to do.
var (
	ErrNone  = errors.New("cannot find context")
	ErrNewer = errors.New("written by a newer release")
)

// Dir is where contexts are: $STARLING_HOME, else a folder of the user's
// configuration.
func Dir() (string, error) {
	if dir := os.Getenv("STARLING_HOME"); dir != "" {
		return dir, nil
	}
	config, err := os.UserConfigDir()
	if err != nil {
		return "", fmt.Errorf("set STARLING_HOME: %w", err)
	}
	return filepath.Join(config, "starling"), nil
}

var validName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$`)

// file is where a context is: a name stands for a file in dir, and a path for
// itself.
func file(dir, name string) (string, error) {
	if filepath.Ext(name) == ".json" {
		return name, nil
	}
	if !validName.MatchString(name) {
		return "", fmt.Errorf("invalid context name %q: use letters, digits, dots and dashes, or the path of a .json file", name)
	}
	return filepath.Join(dir, "contexts", name+".json"), nil
}

// Load reads a context, given by its name or the path of its file.
func Load(dir, name string) (*Context, error) {
	path, err := file(dir, name)
	if err != nil {
		return nil, err
	}
	b, err := textfile.Read(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf(`%w %q in %s: start a cluster with "edge-node dev", select another context with --context, or pass the data folder of a local node with --data`, ErrNone, name, dir)
	}
	if err != nil {
		return nil, err
	}
	c := new(Context)
	if err := json.Unmarshal(b, c); err != nil {
		return nil, fmt.Errorf("context %s is damaged: %w", path, err)
	}
	if c.Format > Format {
		return nil, fmt.Errorf("context %s has format %d, %w than this one", path, c.Format, ErrNewer)
	}
	return c, nil
}

// Save writes the context, readable by the user alone, and returns its file.
func (c *Context) Save(dir string) (string, error) {
	path, err := file(dir, c.Name)
	if err != nil {
		return "", err
	}
	c.Format = Format
	b, err := json.MarshalIndent(c, "", "  ")
	if err != nil {
		return "", err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return "", err
	}
	return path, WriteFile(path, append(b, '\n'))
}

// Remove deletes a context if it is still of the same start of a mesh as c.
func (c *Context) Remove(dir string) error {
	now, err := Load(dir, c.Name)
	if err != nil || now.Instance != c.Instance {
		return nil // another mesh has taken the name
	}
	return Delete(dir, c.Name)
}

// Names lists the contexts.
func Names(dir string) []string {
	paths, _ := filepath.Glob(filepath.Join(dir, "contexts", "*.json"))
	for i, p := range paths {
		paths[i] = filepath.Base(p[:len(p)-len(".json")])
	}
	return paths
}

// WriteFile replaces a file by one that only the user can read, all at once.
func WriteFile(path string, b []byte) error {
	f, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+"-*") // mode 0600
	if err != nil {
		return err
	}
	_, err = f.Write(b)
	err = errors.Join(err, f.Sync(), f.Close())
	if err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		_ = os.Remove(f.Name())
		return err
	}
	return atomicfile.SyncDir(filepath.Dir(path))
}

// Regions returns the regions of the mesh in order, once each.
func (c *Context) Regions() []string {
	var regions []string
	for _, n := range c.Nodes {
		regions = append(regions, n.Region)
	}
	slices.Sort(regions)
	return slices.Compact(regions)
}

// Addrs returns the addresses of a region's nodes, starting with the n-th.
func (c *Context) Addrs(region string, n int) []string {
	var addrs []string
	for _, node := range c.Nodes {
		if node.Region == region {
			addrs = append(addrs, node.Addr)
		}
	}
	if len(addrs) == 0 {
		return nil
	}
	n %= len(addrs)
	return c.withLocal(slices.Concat(addrs[n:], addrs[:n]))
}

// withLocal inserts LocalAddr before the advertised address of the first node.
func (c *Context) withLocal(addrs []string) []string {
	if i := slices.Index(addrs, c.Nodes[0].Addr); i >= 0 && c.LocalAddr != "" && !slices.Contains(addrs, c.LocalAddr) {
		return slices.Insert(addrs, i, c.LocalAddr)
	}
	return addrs
}

// AllAddrs returns the addresses of all nodes, those of a region first; an
// empty region stands for that of the first node.
func (c *Context) AllAddrs(region string, n int) ([]string, error) {
	if region == "" && len(c.Nodes) > 0 {
		region = c.Nodes[0].Region
	}
	addrs := c.Addrs(region, n)
	if len(addrs) == 0 {
		return nil, fmt.Errorf("context %q has no region %q; available regions: %s", c.Name, region, strings.Join(c.Regions(), ", "))
	}
	for _, node := range c.Nodes {
		if node.Region != region {
			addrs = append(addrs, node.Addr)
		}
	}
	return c.withLocal(addrs), nil
}

// Roots returns whom to trust for the nodes' certificates.
func (c *Context) Roots() (*x509.CertPool, error) {
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM([]byte(c.CA)) {
		return nil, fmt.Errorf(`context %q has no CA certificate in "ca"`, c.Name)
	}
	return pool, nil
}

// Delete removes the file of a context, even a damaged one.
func Delete(dir, name string) error {
	path, err := file(dir, name)
	if err != nil {
		return err
	}
	return os.Remove(path)
}

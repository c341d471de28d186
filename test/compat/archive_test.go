//go:build compat

package compat

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

var update = flag.Bool("update", false, "build the older releases, and have them write testdata/archives again")

const (
	// maxArchiveAge is less than the five years of a region's CA, with which the node renews its certificate.
	maxArchiveAge = 4 * 365 * 24 * time.Hour
	// The data names the addresses of its node and backend, so each release has two fixed ports from here on.
	firstArchivePort = firstPort - 200
	manifestFile     = "manifest.json"
	// folderPlaceholder stands for the scenario's folder in the absolute paths of node.yaml.
	folderPlaceholder = "/SCENARIO"
)

// A manifest describes the data in an archive.
type manifest struct {
	Commit             string
	Written            time.Time
	Vars               map[string]string
	Stored, FolderOnly []result
}

// TestArchivedData is TestStoredData without the older releases' binaries: it reads the data folder
// and the backup that each of them once wrote.
func TestArchivedData(t *testing.T) {
	t.Parallel()
	older := releases[1:]
	for i, r := range older {
		port := firstArchivePort + 2*(len(older)-i) // a new release does not change it
		t.Run(r.name, func(t *testing.T) {
			t.Parallel()
			backend := newBackend(t, fmt.Sprint("127.0.0.1:", port))
			empty := func(cli build) *scenario {
				c := emptyCluster(t, cli, fmt.Sprint("127.0.0.1:", port+1))
				return &scenario{cluster: c, backend: backend, level: r.level, lasting: true}
			}
			if *update {
				empty(r.build(t)).writeArchive(r)
			}
			s := empty(current(t))
			m := s.readArchive(r)
			if time.Since(m.Written) > maxArchiveAge {
				t.Logf("left out: the archive of %s (too old, so the release is built; run .ci/compat --update)", r.name)
				checkFreshData(t, r)
				return
			}
			s.checkStored(m.Stored, m.FolderOnly)
		})
	}
}

func (r release) archive() string { return filepath.Join("testdata", "archives", r.name+".tar.gz") }

func (s *scenario) writeArchive(r release) {
	s.setUp("fra")
	m := manifest{Commit: r.commit, Written: time.Now().UTC(), Vars: s.vars}
	m.Stored, m.FolderOnly = s.store()
	text, err := json.Marshal(m)
	must(s.t, err)
	writeFile(s.t, filepath.Join(s.dir, manifestFile), string(text))
	s.replaceInConfig(s.dir, folderPlaceholder)
	run(s.t, "", "tar", "-czf", r.archive(), "-C", s.dir, "--owner=0", "--group=0", "--numeric-owner",
		"--exclude=fra-1/cache", "--exclude=fra-1/ballast", // large, and the node creates them again
		manifestFile, "fra-1", "content-keys", "backups", "backup.key", "picture.png")
}

// readArchive unpacks the archive of r into the scenario's folder, and restores the scripts' variables.
func (s *scenario) readArchive(r release) (m manifest) {
	if _, err := os.Stat(r.archive()); err != nil {
		s.t.Fatalf("%v: run .ci/compat --update %s", err, r.name)
	}
	run(s.t, "", "tar", "-xzf", r.archive(), "-C", s.dir)
	s.replaceInConfig(folderPlaceholder, s.dir)
	dec := json.NewDecoder(strings.NewReader(readFile(s.t, s.dir, manifestFile)))
	dec.UseNumber()
	must(s.t, dec.Decode(&m))
	if m.Commit != r.commit {
		s.t.Fatalf("%s is from commit %s, want %s", r.archive(), m.Commit, r.commit)
	}
	s.vars = m.Vars
	return m
}

func (s *scenario) replaceInConfig(old, replacement string) {
	path := filepath.Join(s.dir, "fra-1", "node.yaml")
	writeFile(s.t, path, strings.ReplaceAll(readFile(s.t, path), old, replacement))
}

package main

import (
	"archive/tar"
	"bytes"
	"cmp"
	"debug/buildinfo"
	"fmt"
	"io"
	"os"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

const (
	program = "edge-node"
	// owner is a user that no machine has, the same as in other images without one.
	owner = 65532
	data  = "/var/lib/starling"
	port  = "7400"
)

// folders are what the program's user may write in, also under a volume: that begins
// as a copy of what the image has there.
var folders = []string{"var/", "var/lib/", data[1:] + "/", "run/", "run/starling/"}

// built is what a binary says of how it was made. Nothing else goes into its image, so
// that one binary makes one image, wherever and whenever.
type built struct {
	platform          v1.Platform
	version, revision string
	at                time.Time // of the commit; 1970 if it is unknown
}

func inspect(binary string) (b built, err error) {
	info, err := buildinfo.ReadFile(binary)
	if err != nil {
		return b, err
	}
	b.version, b.at = info.Main.Version, time.Unix(0, 0).UTC()
	for _, s := range info.Settings {
		switch s.Key {
		case "GOOS":
			b.platform.OS = s.Value
		case "GOARCH":
			b.platform.Architecture = s.Value
		case "vcs.revision":
			b.revision = s.Value
		case "vcs.time":
			if b.at, err = time.Parse(time.RFC3339, s.Value); err != nil {
				return b, err
			}
		case "CGO_ENABLED":
			if s.Value != "0" {
				return b, fmt.Errorf("%s needs a C library, which the image does not contain: build it with CGO_ENABLED=0", binary)
			}
		}
	}
	if b.platform.OS != "linux" {
		return b, fmt.Errorf("%s is built for %s: build it with GOOS=linux", binary, b.platform.OS)
	}
	return b, nil
}

// newImage makes the image of a binary.
func newImage(binary string) (v1.Image, v1.Platform, error) {
	b, err := inspect(binary)
	if err != nil {
		return nil, b.platform, err
	}
	files, err := pack(binary, b.at)
	if err != nil {
		return nil, b.platform, err
	}
	layer, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(files)), nil },
		tarball.WithMediaType(types.OCILayer), tarball.WithCompressedCaching)
	if err != nil {
		return nil, b.platform, err
	}
	image := mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.OCIManifestSchema1), types.OCIConfigJSON)
	image, err = mutate.Append(image, mutate.Addendum{Layer: layer, History: v1.History{CreatedBy: program, Created: v1.Time{Time: b.at}}})
	if err != nil {
		return nil, b.platform, err
	}
	config, err := image.ConfigFile()
	if err != nil {
		return nil, b.platform, err
	}
	config = config.DeepCopy()
	config.OS, config.Architecture, config.Created, config.Config = b.platform.OS, b.platform.Architecture, v1.Time{Time: b.at}, b.config()
	image, err = mutate.ConfigFile(image, config)
	return image, b.platform, err
}

// config is how a container of the image runs.
func (b built) config() v1.Config {
	return v1.Config{
		User:         fmt.Sprintf("%d:%d", owner, owner),
		Entrypoint:   []string{"/" + program},
		Cmd:          []string{"run"},
		Env:          []string{"STARLING_DATA=" + data, "STARLING_LISTEN=:" + port, "STARLING_HOME=" + data},
		ExposedPorts: map[string]struct{}{port + "/tcp": {}, port + "/udp": {}},
		Volumes:      map[string]struct{}{data: {}},
		Healthcheck: &v1.HealthConfig{
			Test:     []string{"CMD", "/" + program, "health", "--data", data},
			Interval: 10 * time.Second, Timeout: 6 * time.Second, StartPeriod: time.Minute, Retries: 3,
		},
		Labels: map[string]string{
			"org.opencontainers.image.title":       "Starling",
			"org.opencontainers.image.description": "Starling distributed chat server",
			"org.opencontainers.image.source":      "https://github.com/starling-im/starling",
			"org.opencontainers.image.licenses":    "Apache-2.0",
			"org.opencontainers.image.version":     cmp.Or(b.version, "(devel)"),
			"org.opencontainers.image.revision":    b.revision,
			"org.opencontainers.image.created":     b.at.Format(time.RFC3339),
		},
	}
}

// pack returns the files of the image: the program, which root owns, and folders for it.
func pack(binary string, at time.Time) ([]byte, error) {
	text, err := os.ReadFile(binary)
	if err != nil {
		return nil, err
	}
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for _, name := range folders {
		h := &tar.Header{Typeflag: tar.TypeDir, Name: name, Mode: 0o755, ModTime: at}
		if name == data[1:]+"/" || name == "run/starling/" {
			h.Mode, h.Uid, h.Gid = 0o700, owner, owner
		}
		if err := w.WriteHeader(h); err != nil {
			return nil, err
		}
	}
	if err := w.WriteHeader(&tar.Header{Typeflag: tar.TypeReg, Name: program, Mode: 0o755, ModTime: at, Size: int64(len(text))}); err != nil {
		return nil, err
	}
	if _, err := w.Write(text); err != nil {
		return nil, err
	}
	return b.Bytes(), w.Close()
}

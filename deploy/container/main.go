// Command container puts programs into an image from scratch, and the image into an archive that
// podman, docker, containerd and registries take. It needs no daemon, no root and no network.
//
//	go run -C deploy/container . NAME ARCHIVE BINARY...
//
// There is one image for each binary, and an index above them, of which the digest is printed.
package main

import (
	"archive/tar"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

func main() {
	if len(os.Args) < 4 {
		fmt.Fprintln(os.Stderr, "usage: container NAME ARCHIVE BINARY...\nexample: container localhost/edge-node:latest image.tar edge-node")
		os.Exit(2)
	}
	digest, err := save(os.Args[1], os.Args[2], os.Args[3:])
	if err != nil {
		fmt.Fprintln(os.Stderr, "container:", err)
		os.Exit(1)
	}
	fmt.Println(digest)
}

// save writes an archive with the images of the binaries, and returns the digest of all.
func save(name, archive string, binaries []string) (digest v1.Hash, err error) {
	index := mutate.IndexMediaType(empty.Index, types.OCIImageIndex)
	var first v1.Image
	for _, binary := range binaries {
		image, platform, err := newImage(binary)
		if err != nil {
			return digest, err
		}
		if first == nil {
			first = image
		}
		index = mutate.AppendManifests(index, mutate.IndexAddendum{Add: image, Descriptor: v1.Descriptor{Platform: &platform}})
	}
	dir, err := os.MkdirTemp("", "container-")
	if err != nil {
		return digest, err
	}
	defer os.RemoveAll(dir)
	to, err := layout.Write(dir, empty.Index)
	if err != nil {
		return digest, err
	}
	err = to.AppendIndex(index, layout.WithAnnotations(map[string]string{
		"org.opencontainers.image.ref.name": name, // for podman
		"io.containerd.image.name":          name,
	}))
	if err == nil {
		err = forDocker(to, name, first)
	}
	if err == nil {
		err = archived(os.DirFS(dir), archive)
	}
	if err != nil {
		return digest, err
	}
	return index.Digest()
}

// forDocker names one image in the way of Docker's own archives: as long as it does not keep
// its images in containerd, it reads no index.
func forDocker(to layout.Path, name string, image v1.Image) error {
	manifest, err := image.Manifest()
	if err != nil {
		return err
	}
	blob := func(h v1.Hash) string { return path.Join("blobs", h.Algorithm, h.Hex) }
	entry := map[string]any{"Config": blob(manifest.Config.Digest), "RepoTags": []string{name}}
	var layers []string
	for _, l := range manifest.Layers {
		layers = append(layers, blob(l.Digest))
	}
	entry["Layers"] = layers
	text, err := json.Marshal([]any{entry})
	if err != nil {
		return err
	}
	return to.WriteFile("manifest.json", text, 0o644)
}

// archived packs a folder, the same files into the same bytes.
func archived(dir fs.FS, archive string) error {
	f, err := os.Create(archive)
	if err != nil {
		return err
	}
	w := tar.NewWriter(f)
	err = fs.WalkDir(dir, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		text, err := fs.ReadFile(dir, name)
		if err != nil {
			return err
		}
		err = w.WriteHeader(&tar.Header{Typeflag: tar.TypeReg, Name: name, Mode: 0o644, Size: int64(len(text)), ModTime: time.Unix(0, 0)})
		if err != nil {
			return err
		}
		_, err = w.Write(text)
		return err
	})
	return errors.Join(err, w.Close(), f.Close())
}

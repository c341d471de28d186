package main

import (
	"archive/tar"
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/compose-spec/compose-go/v2/cli"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
)

// TestImages builds a program for both processors, and puts it into images twice. This one
// will do: it is small.
func TestImages(t *testing.T) {
	dir := t.TempDir()
	var binaries []string
	for _, arch := range []string{"amd64", "arm64"} {
		binary := filepath.Join(dir, arch)
		build := exec.Command("go", "build", "-o", binary, ".")
		build.Env = append(os.Environ(), "CGO_ENABLED=0", "GOOS=linux", "GOARCH="+arch)
		if out, err := build.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		binaries = append(binaries, binary)
		image, platform, err := newImage(binary)
		if err != nil {
			t.Fatal(err)
		}
		if platform.String() != "linux/"+arch {
			t.Errorf("the image for %s says that it is for %v", arch, platform)
		}
		check(t, image)
	}
	var archives [2][]byte
	for i := range archives {
		archive := filepath.Join(dir, "image.tar")
		if _, err := save("localhost/edge-node:test", archive, binaries); err != nil {
			t.Fatal(err)
		}
		archives[i], _ = os.ReadFile(archive)
	}
	if !bytes.Equal(archives[0], archives[1]) {
		t.Error("the same binaries make different images")
	}
}

// check looks at what is in an image, and who runs it.
func check(t *testing.T, image v1.Image) {
	t.Helper()
	config, err := image.ConfigFile()
	if err != nil {
		t.Fatal(err)
	}
	if config.Config.User != "65532:65532" {
		t.Errorf("it runs as %q", config.Config.User)
	}
	var files []string
	r := tar.NewReader(mutate.Extract(image))
	for {
		h, err := r.Next()
		if err == io.EOF {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		if h.Typeflag == tar.TypeReg {
			files = append(files, h.Name)
		}
		if h.Mode&0o022 != 0 || h.Typeflag == tar.TypeReg && h.Uid != 0 {
			t.Errorf("others than root may change %s", h.Name)
		}
	}
	if !slices.Equal(files, []string{program}) {
		t.Errorf("its files are %q", files)
	}
}

// TestNoImage refuses what would not start in an image for Linux.
func TestNoImage(t *testing.T) {
	mac := filepath.Join(t.TempDir(), "mac")
	build := exec.Command("go", "build", "-o", mac, ".")
	build.Env = append(os.Environ(), "CGO_ENABLED=0", "GOOS=darwin", "GOARCH=arm64")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for _, file := range []string{"compose.yaml", "nothing", mac} {
		if _, _, err := newImage(file); err == nil {
			t.Errorf("%s makes an image", file)
		}
	}
}

// TestCompose reads both Compose files with the library that docker compose reads them with.
func TestCompose(t *testing.T) {
	for file, wantBuilds := range map[string]int{"compose.yaml": 0, "../../compose.yaml": 1} {
		options, err := cli.NewProjectOptions([]string{file}, cli.WithOsEnv)
		if err != nil {
			t.Fatal(err)
		}
		project, err := options.LoadProject(context.Background())
		if err != nil {
			t.Fatal(err)
		}
		builds := 0
		for _, s := range project.Services {
			if !s.ReadOnly || !slices.Equal(s.CapDrop, []string{"ALL"}) || s.Restart == "" {
				t.Errorf("%s may do more than it needs, or stays down", s.Name)
			}
			if s.Command[0] == "run" && len(s.DependsOn) > 0 {
				t.Errorf("%s waits for another service, but after a restart no node is ready alone", s.Name)
			}
			if wantBuilds > 0 && s.PullPolicy != "never" {
				t.Errorf("%s of %s asks a registry for its image", s.Name, file)
			}
			if s.Build != nil {
				builds++
				if _, err := os.Stat(filepath.Join(s.Build.Context, s.Build.Dockerfile)); err != nil {
					t.Error(err)
				}
			}
		}
		if builds != wantBuilds {
			t.Errorf("%s builds %d images, want %d", file, builds, wantBuilds)
		}
	}
}

// TestComposeAddresses checks that nodes give clients the published ports, their own first.
func TestComposeAddresses(t *testing.T) {
	options, err := cli.NewProjectOptions([]string{"compose.yaml"})
	if err != nil {
		t.Fatal(err)
	}
	project, err := options.LoadProject(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	published := map[string]string{}
	for name, s := range project.Services {
		if s.Command[0] == "run" {
			published[name] = s.Ports[0].HostIP + ":" + s.Ports[0].Published
		}
	}
	all := slices.Sorted(maps.Values(published))
	for name, own := range published {
		env := project.Services[name].Environment.ToMapping()
		addrs := strings.Split(env["STARLING_ADVERTISE_CLIENTS"], ",")
		if addrs[0] != own || !slices.Equal(slices.Sorted(slices.Values(addrs)), all) {
			t.Errorf("%s advertises %q, want %q with %s first", name, addrs, all, own)
		}
		if got := env["STARLING_CALL_ADDRESS"]; got != own {
			t.Errorf("%s has the call address %q, want %s", name, got, own)
		}
		if env["STARLING_MAX_FEATURE_LEVEL"] == "" {
			t.Errorf("%s lacks the shared environment", name)
		}
	}
}

// TestDockerfile checks that the Dockerfile's image runs like that of a release.
func TestDockerfile(t *testing.T) {
	text, err := os.ReadFile("../../Dockerfile")
	if err != nil {
		t.Fatal(err)
	}
	c := built{}.config()
	list := func(words []string) string { return `["` + strings.Join(words, `","`) + `"]` }
	h := c.Healthcheck
	for _, line := range []string{
		"USER " + c.User,
		"ENV " + strings.Join(c.Env, " "),
		"EXPOSE " + strings.Join(slices.Sorted(maps.Keys(c.ExposedPorts)), " "),
		"VOLUME " + list(slices.Sorted(maps.Keys(c.Volumes))),
		fmt.Sprintf("HEALTHCHECK --interval=%v --timeout=%v --start-period=%v --retries=%d CMD %s", h.Interval, h.Timeout, h.StartPeriod, h.Retries, list(h.Test[1:])),
		"ENTRYPOINT " + list(c.Entrypoint),
		"CMD " + list(c.Cmd),
	} {
		if !strings.Contains(string(text), "\n"+line+"\n") {
			t.Errorf("the Dockerfile lacks the line %s", line)
		}
	}
}

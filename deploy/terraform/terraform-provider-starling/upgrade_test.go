package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// untrackedRelease is the last commit whose provider did not record managedAttribute.
const untrackedRelease = "ef4d8f3a"

func buildReleasedProvider(w *workspace) string {
	find := exec.Command("../../../test/compat/artifact.sh", "source", untrackedRelease)
	find.Stderr = w.t.Output()
	source, err := find.Output()
	folder := filepath.Join(strings.TrimSpace(w.must(string(source), err)), "deploy/terraform/terraform-provider-starling")
	program := filepath.Join(w.t.TempDir(), "provider")
	if out, err := exec.Command("go", "build", "-C", folder, "-trimpath", "-o", program, ".").CombinedOutput(); err != nil {
		w.t.Fatalf("%v: %s", err, out)
	}
	return program
}

// TestUpgrade continues with states that the released provider has written.
func TestUpgrade(t *testing.T) {
	data := t.TempDir()
	w := newWorkspace(startMesh(t, "--data", data, "--regions", "fra"))
	released, current := buildReleasedProvider(w), w.must(os.Executable())
	w.write("hello.js", "export function onCall() { return 1 }")
	config := strings.Replace(shop, "keep_s = 86400", "keep_s = 86400\nguests = true", 1) + plainBot +
		block("function", "hello", `app = "demo"`, `name = "hello"`, `file = "hello.js"`) +
		block("site", "plant", `name = "plant"`, `apps = ["demo"]`, fmt.Sprintf("signer = %q", w.run("sites", "signer", "plant", "--offline", data)))
	// The pre-send hook must accept the room's settings.
	backend := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer backend.Close()
	config = strings.ReplaceAll(config, "https://crm.example.org", backend.URL)
	config = strings.Replace(config, "fail_open   = true", "", 1) // the released provider lacks it
	w.useProvider(released)
	w.apply(config)

	w.useProvider(current)
	w.terraform("", "plan", "-detailed-exitcode", "-refresh=false")
	w.has(w.apply(config), "No changes", "!keep their values")

	// The old state does not say whether Terraform or someone else has set guests and devices.
	w.run("apps", "set", "shop", "--devices", "one")
	config = strings.Replace(config, "guests = true", "", 1)
	w.has(w.apply(config), "No changes", "differ from their defaults: devices, guests.")

	// After the first change, removing a setting resets it.
	w.apply(strings.Replace(config, "keep_s = 86400", "keep_s = 86400\nguests = false", 1))
	config = strings.Replace(config, "keep_s = 86400", "", 1)
	w.has(w.apply(config), "!keep their values")
	w.shows("apps show shop", `"guests":false`, `"keep_s":0`, `"devices":"one"`)

	w.useProvider(released)
	w.terraform("", "plan", "-detailed-exitcode")

	// The released provider leaves a room with a mistyped setting tainted.
	w = newWorkspace(w.started)
	w.useProvider(released)
	w.fails(newsRoom(`history_visibility = "join"`), "must be all or joined")
	w.useProvider(current)
	w.apply(newsRoom(`history_visibility = "joined"`))
	w.shows("rooms show news --app demo", `"hides_history":true`)
}

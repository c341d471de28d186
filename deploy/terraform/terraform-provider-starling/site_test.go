package main

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-testing/helper/resource"
	"github.com/hashicorp/terraform-plugin-testing/terraform"
)

// TestSite creates, imports, extends and removes a site.
func TestSite(t *testing.T) {
	data := t.TempDir()
	m := startMesh(t, "--data", data, "--regions", "fra")
	signer := m.run("sites", "signer", "plant", "--offline", data)
	config := func(apps string, nodes int) string {
		return fmt.Sprintf(`
resource "starling_app" "works" {
  name = "works"
}
resource "starling_site" "plant" {
  name   = "plant"
  apps   = [starling_app.works.name, %s]
  nodes  = %d
  signer = %q
}`, apps, nodes, signer)
	}
	shows := func(want string) resource.TestCheckFunc {
		return func(*terraform.State) error {
			if got := m.run("sites", "show", "plant", "--json"); !strings.Contains(got, want) {
				return fmt.Errorf("the site is %s, without %s", got, want)
			}
			return nil
		}
	}
	chatPage := func(want bool) resource.TestCheckFunc {
		return func(*terraform.State) error {
			if got := m.run("apps", "show", "works", "--json"); strings.Contains(got, `"chat_page":true`) != want {
				return fmt.Errorf("the app is %s, want chat_page %v", got, want)
			}
			return nil
		}
	}
	terraformed(t, m.context, resource.TestCase{
		CheckDestroy: shows(`"state":"removed"`),
		Steps: []resource.TestStep{
			{Config: config("", 1), Check: resource.TestMatchResourceAttr("starling_site.plant", "tokens.0", regexp.MustCompile(`^sjt1.*@127\.0\.0\.1:\d+$`))},
			{ResourceName: "starling_site.plant", ImportState: true, ImportStateId: "plant", ImportStateVerify: true,
				ImportStateVerifyIdentifierAttribute: "name", ImportStateVerifyIgnore: []string{"nodes", "signer", "tokens"}},
			{Config: config(`"demo"`, 1), Check: shows(`"apps":["demo","works"]`)},
			{Config: config(`"demo"`, 3), Check: resource.TestCheckResourceAttr("starling_site.plant", "tokens.#", "3")},
			{Config: config("", 3), ExpectError: regexp.MustCompile(`app demo cannot be removed`)},
			{Config: strings.Replace(config(`"demo"`, 3), `name   = "plant"`, `name = "plan"`, 1), ExpectError: regexp.MustCompile(`needs\s+its\s+own\s+signer`)},
			{Config: strings.Replace(config(`"demo"`, 3), "nodes ", "chat_page = true\nnodes ", 1), Check: chatPage(true)},
			{Config: config(`"demo"`, 3), Check: chatPage(true)},
			{Config: strings.Replace(config(`"demo"`, 3), "nodes ", "limited = true\nnodes ", 1), ExpectError: regexp.MustCompile(`added\s+without\s+limits`)},
			{Config: config(`"demo"`, 3)},
		},
	})
}

func TestSiteWarnsThatChatPageStaysOn(t *testing.T) {
	data := t.TempDir()
	w := newWorkspace(startMesh(t, "--data", data, "--regions", "fra"))
	signer := fmt.Sprintf("signer = %q", w.run("sites", "signer", "plant", "--offline", data))
	config := func(ofApp, ofSite string) string {
		return block("app", "works", `name = "works"`, ofApp) + block("site", "plant", `name = "plant"`, "apps = [starling_app.works.name]", signer, ofSite)
	}
	w.has(w.apply(config("", "chat_page = true")), "!stays on")
	w.has(w.terraform("", "plan", "-destroy"), "stays on")
	w.has(w.apply(config("", "")), "stays on")
	w.has(w.apply(config("chat_page = false", "")), "!stays on")
	w.shows("apps show works", `!"chat_page":true`)
}

func TestSiteShowsThatItIsNotLimited(t *testing.T) {
	data, otherData := t.TempDir(), t.TempDir()
	w := newWorkspace(startMesh(t, "--data", data, "--regions", "fra"))
	signer := fmt.Sprintf("signer = %q", w.run("sites", "signer", "plant", "--offline", data))
	config := func(limited string) string {
		return block("site", "plant", `name = "plant"`, `apps = ["demo"]`, signer, limited)
	}
	w.apply(config("limited = true"))

	rebuilt := startMesh(t, "--data", otherData, "--regions", "fra")
	w.must("", addSite(t.Context(), rebuilt.api(), &site{
		Name: new("plant"), Apps: []string{"demo"}, Signer: new(rebuilt.run("sites", "signer", "plant", "--offline", otherData)),
	}))
	w.route = rebuilt.context
	w.has(w.terraform("", "plan"), "+ limited = true", "0 to add, 1 to change, 0 to destroy")
	w.has(w.apply(config("")), "No changes")
}

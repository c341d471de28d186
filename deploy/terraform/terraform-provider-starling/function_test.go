package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-testing/helper/resource"
	"github.com/hashicorp/terraform-plugin-testing/terraform"
)

// TestFunction creates, imports, repairs, edits and reduces a function. The plan must be empty after each apply.
func TestFunction(t *testing.T) {
	m, folder := startMesh(t), t.TempDir()
	file, other, secret := filepath.Join(folder, "answer.ts"), filepath.Join(folder, "other.js"), filepath.Join(folder, "secret")
	write := func(path, text string) {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	code := func(answer string) string { // the comment makes it several chunks
		return fmt.Sprintf("export const onCall = async (_: unknown, ctx) => %s\n// %s\n", answer, strings.Repeat("x", 2*chunkBytes))
	}
	write(file, code(`'first ' + await ctx.secret('KEY')`))
	write(other, "export const onCall = () => 'other'")
	write(secret, "extra")
	config := func(settings string) string {
		return fmt.Sprintf("resource \"starling_function\" \"f\" {\napp = \"demo\"\nname = \"answer\"\nfile = %q\n%s\n}\n", file, settings)
	}
	full := config("hosts = [\"API.example.test\"]\nrooms = [\"lob\"]\nfail_closed = false\nfail_open = true\nsecrets = { KEY = \"sk-1\" }") + `
resource "starling_app" "shop" {
  name  = "shop"
  quota = { function_calls = 1000, function_memory = 60 }
}`
	has := func(version string, want ...string) resource.TestCheckFunc {
		return resource.ComposeTestCheckFunc(resource.TestCheckResourceAttr("starling_function.f", "version", version), func(*terraform.State) error {
			got := m.run("functions", "list", "demo", "--json") + m.run("functions", "invoke", "demo", "answer", "--room", "lobby") + m.run("apps", "show", "--json")
			for _, part := range want {
				if !strings.Contains(got, part) {
					return fmt.Errorf("the cluster has %s, without %s", got, part)
				}
			}
			return nil
		})
	}
	const settings = `"hosts":["api.example.test"],"rooms":["lob"],"fail_open":true,"secrets":["KEY"]`
	terraformed(t, m.context, resource.TestCase{
		CheckDestroy: func(*terraform.State) error {
			if got := m.run("functions", "list", "demo", "--json"); got != "[]\n" {
				return fmt.Errorf("the functions are %s", got)
			}
			return nil
		},
		Steps: []resource.TestStep{
			{Config: full, Check: has("1", settings, "first sk-1", `"quota":{"function_calls":1000,"function_memory":60}`)},
			{ResourceName: "starling_function.f", ImportState: true, ImportStateId: "demo/answer", ImportStateVerify: true,
				ImportStateVerifyIdentifierAttribute: "name", ImportStateVerifyIgnore: []string{"file", "secrets", "hosts.0", "fail_closed"}},
			{Config: full, Check: has("3", settings, "first sk-1"), PreConfig: func() { // only the code differs
				m.run("functions", "deploy", "demo", "answer", other, "--allow-host", "api.example.test", "--room-prefix", "lob")
			}},
			{Config: full, Check: has("3", settings), PreConfig: func() { m.run("functions", "secrets", "set", "demo", "answer", "EXTRA", "--file", secret) }},
			{Config: full, PreConfig: func() { write(file, "\nexport const onCall = (") }, ExpectError: regexp.MustCompile(`answer\.ts:2`)},
			{Config: config(""), PreConfig: func() { write(file, code("'second'")) }, Check: has("4", `"exports":["onCall"],"created"`, "second")},
		},
	})
}

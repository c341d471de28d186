package main

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-testing/helper/resource"
	"github.com/hashicorp/terraform-plugin-testing/terraform"
)

// The URLs are on loopback, and nothing calls them.
const (
	plainBot = `
resource "starling_bot" "helper" {
  app   = "demo"
  name  = "helper"
  url   = "http://127.0.0.1:8080/v1"
  model = "large"
}
`
	fullBot = `
resource "starling_app" "shop" {
  name             = "shop"
  stream_unchecked = true
  quota            = { tokens = 9000 }
}
resource "starling_bot" "helper" {
  app         = "demo"
  name        = "helper"
  url         = "http://127.0.0.1:8080/v1"
  model       = "large"
  key         = "sk-model"
  system      = "Be brief."
  temperature = 0.7
  max_hops    = 1
  knowledge   = ["manual", "faq"]
  fallback    = { model = "small" }
  presets     = { poet = { system = "Rhyme.", temperature = 0 } }
  tools = {
    weather = { url = "http://127.0.0.1:8081/w", parameters = "{ \"type\": \"object\" }", secret = "sk-tool", read_only = true }
    wiki    = { url = "http://127.0.0.1:8081/mcp", type = "mcp", allow = ["find"] }
  }

  auto_context    = true
  request_fields  = jsonencode({ top_k = 5 })
  request_headers = { api-key = "sk-header" }
}
`
)

// TestBot creates, imports, repairs and reduces a bot. The plan must be empty after each apply.
func TestBot(t *testing.T) {
	m := startMesh(t)
	lists := func(want ...string) resource.TestCheckFunc {
		return func(*terraform.State) error {
			got := m.run("bots", "list", "demo", "--json") + m.run("apps", "show", "--json")
			for _, part := range want {
				if !strings.Contains(got, part) {
					return fmt.Errorf("the bots and apps are %s, without %s", got, part)
				}
			}
			return nil
		}
	}
	complete := lists(`"system":"Be brief.","has_key":true`, `"has_secret":true,"read_only":true`, `"poet":{"system":"Rhyme.","temperature":0}`, `"max_hops":1`,
		`"allow":["find"]`, `"auto_context":true,"request":{"fields":{"top_k":5},"headers":{"Api-Key":""}}`,
		`"stream_unchecked":true,"locality":true,"any_region":true,"quota":{"tokens":9000}`)
	terraformed(t, m.context, resource.TestCase{
		CheckDestroy: lists("[]\n"),
		Steps: []resource.TestStep{
			{Config: fullBot, Check: complete},
			{ResourceName: "starling_bot.helper", ImportState: true, ImportStateId: "demo/helper", ImportStateVerify: true,
				ImportStateVerifyIdentifierAttribute: "name", ImportStateVerifyIgnore: []string{managedAttribute, "key", "request_headers", "tools.weather.secret", "tools.weather.parameters"}},
			{RefreshState: true, ExpectNonEmptyPlan: true, PreConfig: func() {
				m.run("bots", "put", "demo", "helper", "--url", "http://127.0.0.1:8080/v1", "--model", "other", "--clear-keys")
			}},
			{Config: fullBot, Check: complete},
			{Config: plainBot, Check: lists(`"model":"large","has_key":false,"context_tokens"`)},
			{
				Config:      strings.Replace(plainBot, "model", `tools = { t = { url = "http://127.0.0.1:8081" } }`+"\nmodel", 1),
				ExpectError: regexp.MustCompile(`needs\s+a\s+secret`),
			},
			{Config: strings.Replace(plainBot, "/v1", "/v1#top", 1), ExpectError: regexp.MustCompile(`not\s+have\s+a\s+fragment`)},
		},
	})
}

func TestBotWithFunctionTool(t *testing.T) {
	w := newWorkspace(startMesh(t, "--regions", "fra"))
	w.apply(block("bot", "clerk", `app = "demo"`, `name = "clerk"`, `url = "http://127.0.0.1:1/v1"`, `model = "small"`,
		`tools = { stock = { type = "function" }, price = { type = "function", url = "" } }`))
}

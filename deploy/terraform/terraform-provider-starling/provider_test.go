package main

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/providerserver"
	"github.com/hashicorp/terraform-plugin-go/tfprotov6"
	"github.com/hashicorp/terraform-plugin-testing/helper/resource"
	"github.com/hashicorp/terraform-plugin-testing/plancheck"
	"github.com/hashicorp/terraform-plugin-testing/terraform"
)

var servers = map[string]func() (tfprotov6.ProviderServer, error){"starling": providerserver.NewProtocol6WithError(newProvider())}

// terraformed runs steps with the real Terraform.
func terraformed(t *testing.T, context string, c resource.TestCase) {
	t.Helper()
	program, err := exec.LookPath("terraform")
	if err != nil {
		t.Fatal("Terraform is needed; .ci/run terraform builds it into bin/tools")
	}
	t.Setenv("TF_ACC", "1")
	t.Setenv("TF_ACC_TERRAFORM_PATH", program)
	t.Setenv("TF_CLI_CONFIG_FILE", os.DevNull)
	t.Setenv(contextVariable, context)
	c.ProtoV6ProviderFactories = servers
	resource.Test(t, c)
}

const shop = `
resource "starling_app" "shop" {
  name   = "shop"
  keep_s = 86400
  quota  = { sends = 500, file_size = 1000000 }
}
resource "starling_key" "search" {
  app    = starling_app.shop.name
  name   = "search"
  scopes = ["read", "act_as"]
}
resource "starling_rule" "eu" {
  app     = starling_app.shop.name
  pattern = "eu/*"
  homes   = ["fra"]
}
resource "starling_room" "news" {
  app      = starling_app.shop.name
  name     = "news"
  owner    = "ann"
  access   = "channel"
  settings = { title = "News" }
}
resource "starling_webhook" "crm" {
  app    = starling_app.shop.name
  name   = "crm"
  url    = "https://crm.example.org/starling"
  events = ["message"]
}
resource "starling_webhook" "censor" {
  app         = starling_app.shop.name
  name        = "censor"
  url         = "https://crm.example.org/before"
  before_send = true
  within_ms   = 200
  fail_open   = true
}
resource "starling_join_token" "pops" {
  region = "fra"
  many   = true
}
`

// TestLife makes one of each kind, has others change them, brings them back, imports them and deletes them.
func TestLife(t *testing.T) {
	m := startMesh(t)
	same := resource.ConfigPlanChecks{PostApplyPostRefresh: []plancheck.PlanCheck{plancheck.ExpectEmptyPlan()}}
	changed := strings.NewReplacer("86400", "3600", "sends = 500, ", "", `"News"`, `"What is new"`, `["fra"]`, `["iad", "fra"]`, `["message"]`, `["message", "edit"]`).Replace(shop)
	imported := func(name, id string, secrets ...string) resource.TestStep {
		return resource.TestStep{ResourceName: "starling_" + name, ImportState: true, ImportStateId: id, ImportStateVerify: true,
			ImportStateVerifyIdentifierAttribute: map[bool]string{true: "id", false: "name"}[id == ""], ImportStateVerifyIgnore: append(secrets, managedAttribute)}
	}
	rule := imported("rule.eu", "shop/eu/*")
	rule.ImportStateVerifyIdentifierAttribute = "pattern"
	terraformed(t, m.context, resource.TestCase{
		CheckDestroy: func(*terraform.State) error { return m.hasNothing() },
		Steps: []resource.TestStep{
			{Config: shop, ConfigPlanChecks: same, Check: resource.ComposeTestCheckFunc(
				resource.TestMatchResourceAttr("starling_key.search", "secret", regexp.MustCompile(`^\w{52}$`)),
				resource.TestMatchResourceAttr("starling_webhook.crm", "secret", regexp.MustCompile(`^whsec_`)),
				resource.TestMatchResourceAttr("starling_join_token.pops", "token", regexp.MustCompile(`^sjt1.*@127\.0\.0\.1:\d+$`)),
				resource.TestCheckResourceAttr("starling_app.shop", "homes.#", "3"),
			)},
			imported("app.shop", "shop"), imported("key.search", "shop/search", "secret"), rule,
			imported("room.news", "shop/news", "owner"), imported("webhook.crm", "shop/crm", "secret"), imported("webhook.censor", "shop/censor", "secret"), imported("join_token.pops", "", "token"),
			{PreConfig: m.meddle, RefreshState: true, ExpectNonEmptyPlan: true},
			{Config: shop, ConfigPlanChecks: resource.ConfigPlanChecks{PreApply: []plancheck.PlanCheck{
				plancheck.ExpectResourceAction("starling_app.shop", plancheck.ResourceActionUpdate),
				plancheck.ExpectResourceAction("starling_room.news", plancheck.ResourceActionUpdate),
				plancheck.ExpectResourceAction("starling_rule.eu", plancheck.ResourceActionCreate),
				plancheck.ExpectResourceAction("starling_key.search", plancheck.ResourceActionCreate),
				plancheck.ExpectResourceAction("starling_webhook.crm", plancheck.ResourceActionNoop),
			}, PostApplyPostRefresh: same.PostApplyPostRefresh}},
			{Config: changed, ConfigPlanChecks: same, Check: func(*terraform.State) error { return m.hasChanged() }},
			{Config: strings.Replace(changed, `"channel"`, `"open"`, 1), ExpectError: regexp.MustCompile(`access of a starling_room cannot be changed`)},
			{Config: strings.Replace(changed, `"iad", "fra"`, `"mars"`, 1), ExpectError: regexp.MustCompile(`mars`)},
		},
	})
}

// TestNoMesh says what is missing where nobody says which mesh, or something else than its context.
func TestNoMesh(t *testing.T) {
	for context, want := range map[string]string{"": "Missing cluster context", "{}": "has no node address", "mesh.json": "expected the output of `edge-node context`"} {
		terraformed(t, context, resource.TestCase{Steps: []resource.TestStep{{Config: shop, ExpectError: regexp.MustCompile(want)}}})
	}
}

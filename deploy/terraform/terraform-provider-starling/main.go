// Command terraform-provider-starling has Terraform look after a mesh: its apps with their keys, rooms,
// rules and webhooks, and the tokens by which nodes come in.
package main

import (
	"context"
	"log"

	"github.com/hashicorp/terraform-plugin-framework/providerserver"
)

// version is set by the linker in a release.
var version = "dev"

func main() {
	err := providerserver.Serve(context.Background(), newProvider, providerserver.ServeOpts{Address: "registry.terraform.io/starling-im/starling"})
	if err != nil {
		log.Fatal(err)
	}
}

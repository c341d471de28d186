// Command actions prints the permission table's actions, as defined by the module it is run in.
package main

import (
	"fmt"

	"github.com/starling-im/starling/grant"
)

func main() {
	for _, action := range grant.Actions() {
		fmt.Println(action)
	}
}

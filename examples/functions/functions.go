// Package functions holds example functions. "edge-node functions init" uses them as templates.
package functions

import "embed"

// TypesFile is the name of the TypeScript types in Files.
const TypesFile = "starling-functions.d.ts"

// Files has the examples, each as NAME.ts, and TypesFile.
//
//go:embed *.ts
var Files embed.FS

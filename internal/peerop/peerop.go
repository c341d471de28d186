// Package peerop declares the operations that nodes call on each other. Their
// names, arguments and results are part of the protocol between releases.
// Package admin describes the argument encoding.
package peerop

import "github.com/starling-im/starling/api/admin"

func define[A, R any](name string) admin.Op[A, R] {
	return admin.Define[A, R](admin.Spec{Name: name, Permission: admin.NodeOnly})
}

// Package admin declares the operations that a node serves as queries: each
// with its name, argument and result types, permission and audit rule. The
// command line, the HTTP API and the node's handlers all use these declarations.
//
// A program calls an operation through any [Caller], such as a client.Client:
//
//	members, err := admin.Members.Call(ctx, c, admin.NoArgs{})
//
// The package comment of internal/core/query explains how to add an operation.
//
// # Arguments
//
// On the wire, arguments are strings, in the order of the fields of the
// argument type. A field is a string, an integer, a pointer to one (nil means
// absent), or a final []string that takes the remaining arguments. The "arg"
// struct tag holds comma-separated options:
//
//	optional   the argument may be omitted or empty
//	bits=N     an integer has at most N bits
//	min=N      a final list has at least N elements
//	max=N      a final list has at most N elements
//	json       the value is one JSON document
//	flag=WORD  a bool, sent as WORD after the positional arguments
//	key=NAME   a string or []string, sent as NAME=a,b after the positional arguments
//	envelope   a string sent in the query's App field; between nodes only
//	app        the app to authorize for; an app's server may leave it empty
//	room       the room of the caller's app to authorize for
//
// A type with irregular arguments has the methods MarshalArgs and UnmarshalArgs instead.
package admin

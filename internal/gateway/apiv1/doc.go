// Package apiv1 holds the generated messages of the server API. The public package api/v1 aliases
// them, and adds Connect's typed clients and handlers.
//
// The node imports only this package, because the typed stubs make the compiler instantiate about
// a hundred functions for each RPC. The messages are public API through their aliases.
package apiv1

// Package httpserver serves a node's TCP port and its admin socket.
//
// The TCP port carries health checks, metrics, browser sessions, attachments, the HTTP
// API, and links from nodes that cannot use UDP. The same routes are served over
// HTTP/3, and without TLS on an optional port for a proxy. The admin socket
// serves commands that run on the node's machine.
package httpserver

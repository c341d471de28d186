// Package tenant manages apps: their settings, signing keys and token issuers,
// and the revocation of their users' sessions. It also gives the client listener
// the lookups that authenticate a client.
package tenant

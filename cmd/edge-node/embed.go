package main

// Embed root certificates and time zones for container images that have none. Those of the
// system take precedence.
import (
	_ "time/tzdata"

	_ "golang.org/x/crypto/x509roots/fallback"
)

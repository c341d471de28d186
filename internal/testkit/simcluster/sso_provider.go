package simcluster

const (
	OidcIssuer = "https://id.test"
	// OidcSecret is the client secret, and the start of all codes and tokens.
	OidcSecret = "Top+Secret"
)

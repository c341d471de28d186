package cli

const GeneratedHeader = "<!-- Written by `go generate ./cmd/edge-node`; change the code, not this page. -->\n\n"

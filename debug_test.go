package starling

import (
	"encoding/json"
	"strings"
	"testing"
)

// A configuration that is shown has no secret in any field that may have one, and the node's own keeps them.
func TestConfigWithoutSecrets(t *testing.T) {
	const secret = "hunter2"
	c := Config{
		Node: "fra-1", Apps: []App{{Name: "demo", Keys: []AppKey{{ID: "k", Secret: secret}}}}, Proxy: "http://me:" + secret + "@proxy:3128",
		HookProxy: "http://me:" + secret + "@proxy:3128",
		Traces:    "https://" + secret + "@otel", Files: "s3://bucket/files?key=" + secret, FilesEndpoint: "http://a:" + secret + "@s3", ContentKeysFrom: "vault read " + secret,
	}
	text, err := json.Marshal(c.withoutSecrets())
	if err != nil || strings.Contains(string(text), secret) || !strings.Contains(string(text), "proxy:3128") || !strings.Contains(string(text), "vault") {
		t.Errorf("%v: %s", err, text)
	}
	if c.Apps[0].Keys[0].Secret != secret {
		t.Error("the node has lost its secret")
	}
}

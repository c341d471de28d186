package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/cmd/edge-node/internal/localca"
)

// certificateFiles writes a web certificate for host, issued at a time.
func certificateFiles(t *testing.T, host string, issued time.Time) (flags string) {
	t.Helper()
	_, web, err := localca.Issue(host, issued)
	if err != nil {
		t.Fatal(err)
	}
	cert, key := filepath.Join(t.TempDir(), "cert.pem"), filepath.Join(t.TempDir(), "key.pem")
	for file, pem := range map[string][]byte{cert: web.Cert, key: web.Key} {
		if err := os.WriteFile(file, pem, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return "--cert " + cert + " --key " + key
}

func TestSetupRefusesBadInput(t *testing.T) {
	for args, want := range map[string]string{
		"--app a":            "--domain is required",
		"--domain localhost": "--app is required",
		"--app a --domain https://chat.example.com":                                                    "without scheme",
		"--app a --domain localhost:7400":                                                              "without scheme",
		"--app a --domain localhost --public-address localhost":                                        "invalid --public-address",
		"--app a --domain localhost --public-address a.test:443":                                       "would not cover",
		"--app starling --domain localhost":                                                            "reserved",
		"--app a --domain localhost --acme":                                                            "public domain name",
		"--app a --domain localhost --cert a.pem":                                                      "given together",
		"--app a --domain localhost --listen 7400":                                                     "invalid --listen",
		"--app a --domain localhost --email a@b.org":                                                   "need --acme",
		"--app a --domain localhost " + certificateFiles(t, "other.example", time.Now()):               "not localhost",
		"--app a --domain localhost " + certificateFiles(t, "localhost", time.Now().AddDate(-3, 0, 0)): "expired on",
	} {
		data := filepath.Join(t.TempDir(), "node")
		out, status := runHere(t, "", strings.Fields("setup --data "+data+" "+args)...)
		if status == 0 || !strings.Contains(out, want) {
			t.Errorf("setup %s: status %d, output %q; want %q", args, status, out, want)
		}
		if _, err := os.Stat(data); err == nil {
			t.Errorf("setup %s left a data folder behind", args)
		}
	}
}

func TestSetupWritesConfiguration(t *testing.T) {
	for args, want := range map[string][]string{
		"":                                {`"web.cert":{"value":"`, `/web.crt"`, `"listen":{"value":":7400"`},
		"--advertise 10.0.0.1:7400":       {`"advertise_clients":{"value":["localhost:7400"]`},
		"--public-address localhost:8443": {`"listen":{"value":":8443"`, `"public_address":{"value":"localhost:8443"`, `"shared_address":{"value":"localhost:8443"`},
		"--acme --acme-directory https://localhost:14000/dir": {`"acme.names":{"value":["localhost"]`, `"listen":{"value":":443"`},
		certificateFiles(t, "localhost", time.Now()):          {`/cert.pem"`},
	} {
		data := filepath.Join(t.TempDir(), "node")
		if out, status := runHere(t, "", strings.Fields("setup --domain localhost --app shop --data "+data+" "+args)...); status != 0 {
			t.Fatalf("setup %s: %s", args, out)
		}
		out, _ := runHere(t, "", "config", "show", filepath.Join(data, "node.yaml"), "--json")
		for _, text := range want {
			if !strings.Contains(out, text) {
				t.Errorf("setup %s: the configuration lacks %s: %s", args, text, out)
			}
		}
		var config struct {
			Apps struct {
				Value []struct {
					Name string
					Open bool
				}
			}
		}
		if err := json.Unmarshal([]byte(out), &config); err != nil {
			t.Fatal(err)
		}
		if apps := config.Apps.Value; len(apps) != 2 || apps[0].Name != "starling" || apps[1].Name != "shop" || apps[1].Open {
			t.Errorf("setup %s: got the apps %+v, want the system app and a closed shop", args, apps)
		}
		if out, status := runHere(t, "", "setup", "--domain", "localhost", "--app", "shop", "--data", data); status == 0 {
			t.Errorf("a second setup overwrote the node: %s", out)
		}
	}
}

func TestClusterInitCreatesClosedApp(t *testing.T) {
	demo := regexp.MustCompile(`(?s)\bname: demo\s+open: (\w+)`)
	for flags, want := range map[string]string{"": "false", "--open-app": "true", "--no-app": ""} {
		data := filepath.Join(t.TempDir(), "node")
		out, status := runHere(t, "", strings.Fields("cluster init "+data+" --regions fra "+flags)...)
		config, err := os.ReadFile(filepath.Join(data, "node.yaml"))
		if status != 0 || err != nil {
			t.Fatalf("status %d, %v: %s", status, err, out)
		}
		var open string
		if match := demo.FindSubmatch(config); match != nil {
			open = string(match[1])
		}
		if open != want {
			t.Errorf("flags %q: the app demo has open: %q, want %q", flags, open, want)
		}
		if strings.Contains(string(config), "chat_page") {
			t.Error("the configuration has the key chat_page, which older releases refuse")
		}
	}
}

//go:build e2e

package main

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

// alertmanagerConfig has a receiver as for Slack. The global part only trusts the test's CA.
const alertmanagerConfig = `
global:
  http_config:
    tls_config: {ca_file: ca.pem, server_name: %q}
route: {receiver: slack, group_by: [alertname], group_wait: 0s}
receivers:
- name: slack
  slack_configs:
  - api_url: %s
    channel: '#alerts'
    text: '{{ range .Alerts }}*{{ .Annotations.summary }}* <{{ .GeneratorURL }}|Graph>{{ end }}'
`

// startAlertmanager returns its URL. It listens only on loopback, and not for a cluster.
func (j *judged) startAlertmanager(webhook string) string {
	folder, addr := j.t.TempDir(), freeAddr(j.t)
	cli.Must(os.WriteFile(filepath.Join(folder, "ca.pem"), []byte(j.context.CA), 0o600))
	cli.Must(os.WriteFile(filepath.Join(folder, "config.yml"), fmt.Appendf(nil, alertmanagerConfig, j.context.ServerName, webhook), 0o600))
	cmd := exec.CommandContext(j.t.Context(), "prometheus-alertmanager", "--config.file=config.yml", "--storage.path=data",
		"--cluster.listen-address=", "--web.listen-address="+addr, "--web.external-url=http://"+addr)
	cmd.Dir, cmd.Stderr = folder, testLog{j.t, "alertmanager"}
	if err := cmd.Start(); err != nil {
		j.t.Fatalf("%v: see need_alertmanager in .ci/tools", err)
	}
	j.t.Cleanup(func() { _ = cmd.Wait() })
	waitFor(j.t, "Alertmanager", func() bool { return answersOK(http.Get("http://" + addr + "/-/ready")) })
	return "http://" + addr
}

func answersOK(response *http.Response, err error) bool {
	return err == nil && response.Body.Close() == nil && response.StatusCode == http.StatusOK
}

func TestAlertmanagerPostsDuringFailover(t *testing.T) {
	t.Parallel()
	j := judgedMesh(t, "--regions", "fra", "--nodes", "3", "--restart-after", "10m")
	output(t, j.home, "", "rooms", "create", "alerts", "--access", "members")
	hook := lines[admin.IncomingWebhook](t, output(t, j.home, "", "rooms", "webhooks", "create", "alerts", "Alertmanager", "--json"))[0]
	leader := j.settledLeader(t, "alerts").ID
	survivor := j.addr(slices.DeleteFunc(j.names(), func(node string) bool { return node == leader })[0])
	reader, base := j.dial(cli.DevApp, "ann", survivor), j.startAlertmanager("https://"+survivor+hook.Path)
	defer reader.Close()

	graph := base + "/-/healthy?g0.expr=up%7Bjob%3D%22a_b%22%7D+%3D%3D+0&g0.tab=1"
	for i, name := range []string{"DiskFull", "LeaderDown"} {
		if name == "LeaderDown" {
			j.strike(t, os.Kill, leader)
		}
		alert := fmt.Sprintf(`[{"labels":{"alertname":%q},"annotations":{"summary":"Look at db-1"},"generatorURL":%q}]`, name, graph)
		if !answersOK(http.Post(base+"/api/v2/alerts", "application/json", strings.NewReader(alert))) {
			t.Fatal("Alertmanager refuses the alert")
		}
		var posts []client.Event
		waitFor(t, "the alert", func() bool {
			page, _ := reader.History(t.Context(), "alerts", 1, 0)
			posts = page.Events
			return len(posts) > i
		})
		text := posts[i].Content
		t.Log(text)
		for _, want := range []string{"FIRING:1", name, "**Look at db-1**", "[Graph](" + graph + ")", "](" + base + "/#/alerts?receiver=slack)"} {
			if !strings.Contains(text, want) || posts[i].User != hook.User {
				t.Errorf("the message of %s lacks %q", posts[i].User, want)
			}
		}
		for _, link := range regexp.MustCompile(`\]\((`+regexp.QuoteMeta(base)+`/[^)]*)\)`).FindAllStringSubmatch(text, -1) {
			if !answersOK(http.Get(link[1])) {
				t.Errorf("the link %s does not open", link[1])
			}
		}
	}
}

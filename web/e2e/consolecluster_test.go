package e2e

import (
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
)

// startConsole starts three nodes as docs/guide/production.md does, and opens the console without a session.
func startConsole(t *testing.T) console {
	t.Helper()
	backend := httptest.NewServer(http.HandlerFunc(serveBackend))
	t.Cleanup(backend.Close)
	const loopback = "--hook-networks=127.0.0.1/32"
	first := setUp(t, loopback)
	file, _ := program() // built by setUp
	for _, name := range []string{"fra-2", "fra-3"} {
		token := writeFile(t, "token", string(first.run(t, "join-token", "create", "--region", "fra", "--data", first.data)))
		data := filepath.Join(filepath.Dir(first.data), name)
		serve(t, exec.Command(file, "run", "--data", data, "--token-file", token, "--listen", freeAddress(t), loopback), "link up")
	}
	page, _, _ := strings.Cut(string(first.run(t, "console", "--data", first.data)), "#")
	return console{browse(t, "console", page, first.trusting), first, backend.URL}
}

// serveBackend is a webhook that works, a model, and a webhook that fails.
func serveBackend(w http.ResponseWriter, r *http.Request) {
	switch r.URL.Path {
	case "/hook":
	case "/v1/chat/completions":
		w.Header().Set("Content-Type", "text/event-stream")
		_, _ = io.WriteString(w, `data: {"choices":[{"delta":{"content":`+quote(markup("Hello"))+`},"finish_reason":"stop"}]}`+"\n\ndata: [DONE]\n\n")
	default:
		http.Error(w, "out of order", http.StatusInternalServerError)
	}
}

func writeFile(t *testing.T, name, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// markup wraps a text in an element that the console never creates, and that inspect looks for.
func markup(text string) string { return "<u>" + text + "</u>" }

func (c console) tracesMessage() {
	c.visit("traces")
	c.push("Send a traced message")
	c.fill("App", "shop", "Room", "support")
	c.submit("Send")
	c.until("sees the message applied on three nodes", `() => new Set([...document.querySelectorAll('.way [data-what=apply]')].map((row) => row.cells[1].innerText)).size === 3`)
	c.inspect("traces")
	trace := evaluate[string](c.tab, `document.querySelector('.way code').innerText`)
	seq := evaluate[string](c.tab, `document.querySelector('.ways [name=seq]').value`)

	c.visit("nodes")
	c.visit("traces")
	c.do("looks the message up", chromedp.SendKeys(".ways [name=room]", "support"), chromedp.SendKeys(".ways [name=seq]", seq+"\r"))
	c.sees(trace)
}

func (c console) showsForecast() {
	csv, now := []byte("series,t,value\n"), time.Now().Unix()/300*300
	random, noise := rand.New(rand.NewPCG(1, 2)), 0.0
	for t := now - 16*86400; t <= now; t += 300 {
		noise = 0.97*noise + 0.02*random.NormFloat64()
		csv = fmt.Appendf(csv, "sessions,%d,%.0f\n", t, (3000+2000*math.Sin(2*math.Pi*float64(t)/86400))*(1+noise))
	}
	c.cli("forecast", "import", writeFile(c.t, "load.csv", string(csv)))
	c.await("", "ForecastService/GetForecast", object{}, `r.series?.find((s) => s.name === 'sessions').curve`)
	c.visit("forecasts", "Expected peak")
	c.until("sees a translucent blue band", `() => {
		const canvas = document.querySelector('.forecast canvas')
		const {data} = canvas.getContext('2d').getImageData(0, 0, canvas.width, canvas.height)
		let band = 0
		for (let i = 0; i < data.length; i += 4) band += data[i + 2] > 200 && data[i] < 100 && Math.abs(data[i + 3] - 71) < 3
		return band > 2000
	}`)
	c.inspect("forecasts")
}

func (c console) managesCluster() {
	c.visit("overview", "3 / 3", "Frankfurt", "To the readers", "To the ack")
	c.inspect("overview")
	c.visit("groups", "Directory", "fra-3")
	c.inspect("groups")
	c.visit("groups/0", "Voters")
	c.inspect("group")
	c.visit("moves/shop/support", "Current location")
	c.inspect("moves")

	c.visit("join-tokens", "fra-3")
	c.push("Create token")
	c.fill("Region", "fra")
	c.push("Create")
	if token := c.secret(); len(token) < 20 {
		c.t.Errorf("got the join token %q", token)
	}
	c.submit("Close")
	c.sees("Unused")
	c.inspect("join-tokens")
	c.push("Revoke: " + evaluate[string](c.tab, `[...document.querySelectorAll('tr')].find((row) => row.innerText.includes('Unused')).cells[0].innerText`))
	c.submit("Revoke")
	c.misses("Unused")
	c.managesSite()
}

func (c console) managesSite() {
	c.visit("sites", "There are no sites.")
	c.push("Add site")
	c.fill("Name", "plant")
	c.fill("Apps", "shop")
	c.fill("Signer", strings.TrimSpace(string(c.cluster.run(c.t, "sites", "signer", "plant", "--data", c.cluster.data))))
	c.push("Create")
	c.sees("edge-node sites join")
	c.submit("Close")
	c.sees("Waiting for a node")
	c.inspect("sites")
	c.push("Report stolen: plant")
	c.fill("Type the name to confirm", "plant")
	c.push("Report stolen")
	c.sees("edge-node secret rotate")
	c.submit("Close")
	c.sees("Stolen")
}

func (c console) drainsNode() {
	c.visit("nodes/fra-3", "Certificate expires")
	c.inspect("node")
	c.visit("nodes", "fra-3")
	c.inspect("nodes")
	c.push("Drain: fra-3")
	c.sees("Drain node fra-3?")
	c.inspect("drain")
	c.submit("Drain")
	c.until("sees that the node has left", `() => [...document.querySelectorAll('tr')].some((row) => /^fra-3/.test(row.innerText) && row.cells[1].innerText === 'Left')`)
	c.visit("findings", "fra-3", "Probable cause")
	c.inspect("findings")
}

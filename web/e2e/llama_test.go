package e2e

import (
	"cmp"
	"encoding/json"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"
)

// startLlama runs llama.cpp's server and returns its URL. The model is the GGUF file that STARLING_CHAT_MODEL
// names, or else the generated weights of .ci/models.
func startLlama(t *testing.T) string {
	t.Helper()
	model := cmp.Or(os.Getenv("STARLING_CHAT_MODEL"), "../../bin/tools/models/random.gguf")
	server, err := exec.LookPath("llama-server")
	if err != nil {
		server = "../../bin/tools/llama-server"
	}
	for _, file := range []string{server, model} {
		if _, err := os.Stat(file); err != nil {
			t.Fatalf("run `. .ci/tools; need_llama` in the repository's root: %v", err)
		}
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	_ = l.Close()
	host, port, _ := net.SplitHostPort(l.Addr().String())
	// With --ignore-eos the model writes until its token limit, so only Stop can end it early.
	serve(t, exec.Command(server, "-m", model, "--host", host, "--port", port, "-t", "1", "-c", "8192", "-np", "1", "--ignore-eos"), "server is listening")
	return "http://" + l.Addr().String()
}

// llamaSlot is the state of llama-server's only slot.
type llamaSlot struct {
	Processing bool `json:"is_processing"`
	Next       []struct {
		Decoded int `json:"n_decoded"`
	} `json:"next_token"`
}

func readSlot(t *testing.T, url string) llamaSlot {
	t.Helper()
	response, err := http.Get(url + "/slots")
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	var slots []llamaSlot
	if err := json.NewDecoder(response.Body).Decode(&slots); err != nil || len(slots) != 1 || len(slots[0].Next) != 1 {
		t.Fatalf("/slots returned %+v: %v", slots, err)
	}
	return slots[0]
}

// A real llama-server answers word by word, and Stop ends its generation.
func TestLlamaAnswersAndStops(t *testing.T) {
	t.Parallel()
	const maxTokens = 6000
	url := startLlama(t)
	c := startChatWithBot(t, url+"/v1", "--max-output-tokens", strconv.Itoa(maxTokens))
	zoeTab := c.open(zoe, teamRoom)
	// The page itself clicks Stop, since the generated model is fast.
	zoeTab.script("watches the answer", `window.texts = []
		new MutationObserver(() => {
			const text = document.querySelector('.starling-answer[data-state=open] .starling-text')?.textContent
			if (text && text.length > (texts.at(-1)?.length ?? 0) && texts.push(text) === 5) document.querySelector('.starling-answer .starling-controls button').click()
		}).observe(document.body, {subtree: true, childList: true, characterData: true})`)
	zoeTab.say("@assistant Tell me a long story about a bird.")
	for n := range 5 { // each step has its own timeout
		zoeTab.until("sees the answer grow", `(n) => texts.length > n`, n)
	}
	zoeTab.sees("Stopped")
	texts := evaluate[[]string](zoeTab, `texts`)
	final := evaluate[string](zoeTab, `document.querySelector('.starling-answer .starling-text').textContent`)
	t.Logf("the answer grew through %.70q to %.200q", texts, final)
	if !strings.HasPrefix(final, texts[0]) || len(final) < len(texts[3]) {
		t.Errorf("the stopped answer %q does not continue %q", final, texts[3])
	}

	slot := readSlot(t, url)
	for deadline := time.Now().Add(within); slot.Processing; slot = readSlot(t, url) {
		if time.Now().After(deadline) {
			t.Fatalf("llama-server still generates after Stop: %+v", slot)
		}
		<-time.After(50 * time.Millisecond)
	}
	t.Logf("llama-server is idle after %d tokens", slot.Next[0].Decoded)
	if n := slot.Next[0].Decoded; n == 0 || n >= maxTokens {
		t.Errorf("llama-server generated %d tokens; its limit was %d", n, maxTokens)
	}
	zoeTab.shoot("llama.png", 1200, 800)
}

package bot

import (
	"slices"
	"sort"
	"strings"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/feature/bot/llm"
)

const (
	// turnTokens is roughly what a chat template adds to each message.
	turnTokens = 4
	// minPartTokens is what the best passage and each tool result or document get, however small the budget.
	minPartTokens = 128
)

// prompt is everything that a model may be given, before it is cut to a budget.
type prompt struct {
	conversation
	system   string
	hits     []admin.KnowledgeHit // best first
	tools    []llm.Tool
	exchange []llm.Message // this answer's tool calls and results so far

	images    []llm.Image // attached to the question
	documents []string    // the texts of its other files, each with a heading
	earlier   []string    // tool results of earlier answers, oldest first, each with a heading

	thumbnails []llm.Image // one small image for each attached one
	enlarged   bool        // images has larger versions than thumbnails
	inherited  int         // how many of the last thumbnails are from earlier turns
}

// overhead returns the tokens that count against the model's window, but not against the budget.
func (p *prompt) overhead() int {
	return llm.Request{Tools: p.tools, Messages: append(slices.Clip(p.exchange), llm.Message{Images: p.images})}.OverheadTokens()
}

// useThumbnails replaces large images and tiles, and reports whether there were any.
func (p *prompt) useThumbnails() bool {
	if !p.enlarged {
		return false
	}
	p.images, p.enlarged = p.thumbnails, false
	p.documents = slices.DeleteFunc(p.documents, func(d string) bool { return strings.HasSuffix(d, tilesNote) })
	return true
}

// dropOldestImage removes an image of an earlier turn, because servers limit their number. It
// reports false if there is none, or no other image would remain.
func (p *prompt) dropOldestImage() bool {
	if p.useThumbnails(); p.inherited == 0 || len(p.images) < 2 {
		return false
	}
	const note = "\n\n(Older images of this conversation can no longer be shown to you.)"
	p.images, p.inherited = p.images[:len(p.images)-1], p.inherited-1
	p.asked = strings.TrimSuffix(p.asked, note) + note
	return true
}

// dropImages removes the images, and tells the model so.
func (p *prompt) dropImages() {
	p.useThumbnails()
	p.images = nil
	p.asked += "\n\n(The attached images cannot be shown to you. Do not guess what they show.)"
}

// build returns the messages whose texts fit a budget of tokens, and the sources that they include.
// The system prompt and the question are always whole. Tool results and documents share three
// quarters of the rest. Passages get at most half of what they leave, and history the remainder.
// Earlier tool results may take half of that, or more if the history is short.
func (p *prompt) build(budget int) ([]llm.Message, []source) {
	question := llm.Message{Role: "user", Content: p.asked, Images: p.images}
	budget -= llm.Request{Messages: []llm.Message{{Content: p.system}, question}}.TextTokens()

	exchange, documents := slices.Clone(p.exchange), slices.Clone(p.documents)
	var parts []*string
	for i, m := range exchange {
		if m.Role == "tool" {
			parts = append(parts, &exchange[i].Content)
		}
	}
	for i := range documents {
		parts = append(parts, &documents[i])
	}
	share(parts, budget*3/4)
	budget -= llm.Request{Messages: exchange}.TextTokens() + llm.EstimateTokens(strings.Join(documents, "\n\n"))

	passages, sources := describeHits(p.hits, budget/2)
	budget -= llm.EstimateTokens(passages)

	earlier := newestThatFit(p.earlier, max(budget/2, budget-llm.Request{Messages: p.history}.TextTokens()))
	budget -= llm.EstimateTokens(strings.Join(earlier, "\n\n"))
	question.Content = strings.Join(slices.Concat(earlier, documents, []string{p.asked}), "\n\n")

	first := len(p.history)
	for ; first > 0; first-- {
		if budget -= turnTokens + llm.EstimateTokens(p.history[first-1].Content); budget < 0 {
			break
		}
	}
	var messages []llm.Message
	if system := strings.TrimSpace(p.system + "\n\n" + passages); system != "" {
		messages = append(messages, llm.Message{Role: "system", Content: system})
	}
	return slices.Concat(messages, alternate(append(slices.Clone(p.history[first:]), question)), exchange), sources
}

// share cuts texts to a budget. The long ones get equal parts of what the short ones leave.
func share(texts []*string, budget int) {
	slices.SortStableFunc(texts, func(a, b *string) int { return llm.EstimateTokens(*a) - llm.EstimateTokens(*b) })
	for i, text := range texts {
		*text = cutTokens(*text, max(minPartTokens, budget/(len(texts)-i)))
		budget -= llm.EstimateTokens(*text)
	}
}

// newestThatFit returns whole texts within a budget, in their order. It prefers the last ones.
func newestThatFit(texts []string, budget int) (kept []string) {
	for _, text := range slices.Backward(texts) {
		if size := llm.EstimateTokens(text) + 1; size <= budget {
			kept, budget = append(kept, text), budget-size
		}
	}
	slices.Reverse(kept)
	return kept
}

// alternate makes turns start with the user and alternate, as many chat templates demand.
func alternate(turns []llm.Message) (out []llm.Message) {
	for _, m := range turns {
		switch n := len(out); {
		case n == 0 && m.Role != "user":
		case n > 0 && out[n-1].Role == m.Role:
			out[n-1].Content += "\n\n" + m.Content
			out[n-1].Images = slices.Concat(out[n-1].Images, m.Images)
		default:
			out = append(out, m)
		}
	}
	return out
}

// cutMark ends a text that was shortened.
const cutMark = " [truncated]"

// cutTokens shortens a text to about a number of tokens.
func cutTokens(text string, tokens int) string {
	if llm.EstimateTokens(text) <= tokens {
		return text
	}
	return cutBytes(text, sort.Search(len(text), func(n int) bool { return llm.EstimateTokens(text[:n]) >= tokens }))
}

// cutBytes shortens a text to at most n bytes and the cutMark.
func cutBytes(text string, n int) string {
	if len(text) <= n+len(cutMark) {
		return text
	}
	return strings.ToValidUTF8(text[:n], "") + cutMark
}

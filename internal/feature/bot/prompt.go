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
	// minPartTokens is what the best passage and each tool result get, however small the budget.
	minPartTokens = 128
)

// prompt is everything that a model may be given, before it is cut to a budget.
type prompt struct {
	conversation
	system   string
	hits     []admin.KnowledgeHit // best first
	tools    []llm.Tool
	exchange []llm.Message // this answer's tool calls and results so far
}

// build returns the messages that fit a budget of tokens, and the sources that they include. The
// system prompt and the question are always whole. Tool results come next, then passages, which get
// at most half of the rest, and then history, newest first.
func (p *prompt) build(budget int) ([]llm.Message, []source) {
	question := llm.Message{Role: "user", Content: p.asked}
	budget -= llm.Request{Messages: []llm.Message{{Content: p.system}, question}, Tools: p.tools}.EstimateTokens()

	exchange := slices.Clone(p.exchange)
	results := 0
	for _, m := range exchange {
		if m.Role == "tool" {
			results++
		}
	}
	for i, m := range exchange {
		if m.Role == "tool" {
			exchange[i].Content = cutTokens(m.Content, max(minPartTokens, budget*3/4/results))
		}
	}
	budget -= llm.Request{Messages: exchange}.EstimateTokens()

	passages, sources := describeHits(p.hits, budget/2)
	budget -= llm.EstimateTokens(passages)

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

// alternate makes turns start with the user and alternate, as many chat templates demand.
func alternate(turns []llm.Message) (out []llm.Message) {
	for _, m := range turns {
		switch n := len(out); {
		case n == 0 && m.Role != "user":
		case n > 0 && out[n-1].Role == m.Role:
			out[n-1].Content += "\n\n" + m.Content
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

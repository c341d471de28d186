package llm

import (
	"net/http"
	"regexp"
	"strconv"
	"sync"
)

// wording is how a provider phrases one kind of refusal.
type wording struct {
	// pattern matches the error's type, code and message in lower case. Its group, if any, is a
	// limit in tokens.
	pattern string
	kind    Kind
	// change cures a BadRequest.
	change change
	// status is the one status at which the wording counts although the status says something else.
	// Otherwise it counts only where the server blames the request, or inside a stream.
	status int
}

// wordings lists the refusals that a status does not explain, each below its source. The first
// match counts. A refusal that merely names an optional field needs no entry: see Client.adapt.
var wordings = []wording{
	// OpenAI and Groq, for a request beyond the whole limit per minute. Waiting does not help.
	// https://github.com/TheR1D/shell_gpt/issues/653, https://github.com/continuedev/continue/issues/10218
	{pattern: `request too large for .*tokens per min.*?limit (\d+)`, kind: ContextOverflow, status: 429},
	// Qwen's limit per minute has the code of OpenAI's empty balance, which is the next entry.
	// https://github.com/can1357/oh-my-pi/pull/8476
	{pattern: `error-code#token-limit|throttling\.allocationquota`, kind: RateLimited, status: 429},
	{pattern: `insufficient_quota`, kind: Quota, status: 429},
	// OpenAI's and Groq's code. https://github.com/HunorLaczko/ha-groq-cloud-api/issues/27
	{pattern: `rate_limit`, kind: RateLimited},
	// Gemini, with status 400.
	{pattern: `api key not valid`, kind: Auth},

	// OpenAI and vLLM. The limit includes max_tokens. https://github.com/vllm-project/vllm/issues/42474
	{pattern: `maximum context length is\s+(\d+)`, kind: ContextOverflow},
	// Gemini. https://github.com/google-gemini/gemini-cli/issues/11507
	{pattern: `input token count.* exceeds the maximum number of tokens allowed \(?(\d*)`, kind: ContextOverflow},
	// Qwen. https://github.com/QwenLM/qwen-code/issues/98
	{pattern: `range of input length should be \[1, *(\d+)`, kind: ContextOverflow},
	// Anthropic. https://github.com/sojohnnysaid/project-guide/issues/2, https://github.com/continuedev/continue/issues/6080
	{pattern: `(?:prompt is too long|exceed context limit)(?:[^>]*> (\d+))?`, kind: ContextOverflow},
	// OpenRouter. https://github.com/earendil-works/pi/issues/4943
	{pattern: `maximum allowed input length of (\d+)`, kind: ContextOverflow},
	// llama.cpp, observed with build 9222: for a prompt, and for a text to embed.
	{pattern: `exceeds the available context size \((\d+)`, kind: ContextOverflow},
	{pattern: `input.* is too large to process`, kind: ContextOverflow, status: 500},
	// Ollama, for a text to embed. https://github.com/lfnovo/open-notebook/issues/350
	{pattern: `input length exceeds the context length`, kind: ContextOverflow, status: 500},

	// OpenAI. https://github.com/ChatGPTNextWeb/NextChat/issues/3195
	{pattern: `supports at most (\d+) completion tokens`, kind: BadRequest, change: lowerMaxTokens},
	// Qwen and DeepSeek. https://github.com/open-webui/open-webui/issues/10507, https://github.com/deepseek-ai/DeepSeek-V3/issues/69
	{pattern: `range of max_tokens (?:should be|is) \[1, *(\d+)`, kind: BadRequest, change: lowerMaxTokens},
	// The codes of OpenAI and llama.cpp, and their terms without a number. https://github.com/chathub-dev/chathub/issues/126
	{pattern: `context_length_exceeded|exceed_context_size|context (?:length|size|window)`, kind: ContextOverflow},

	// llama.cpp, observed with build 9222.
	{pattern: `image input is not supported`, kind: NoImages, status: 500},
	// OpenAI. https://github.com/roboflow/awesome-openai-vision-api-experiments/issues/11
	{pattern: `image_url is only supported by`, kind: NoImages},
	// DeepSeek. https://github.com/DayuanJiang/next-ai-draw-io/pull/55
	{pattern: `unknown variant .?image_url`, kind: NoImages},
	// vLLM. https://github.com/studio-dots-ai/dots.ocr/issues/61
	{pattern: `is not a multimodal model`, kind: NoImages},
	// Ollama and OpenRouter. https://github.com/ollama/ollama/issues/17301, https://github.com/nexu-io/nexu/issues/733
	{pattern: `(?:not|no endpoints found that) support image`, kind: NoImages},
	// Ollama. https://github.com/valentinfrlch/ha-llmvision/issues/691
	{pattern: `missing data required for image input`, kind: NoImages, status: 500},
	// Groq, for any content in parts. https://github.com/microsoft/PyRIT/issues/704
	{pattern: `content.{0,12}must be a string`, kind: NoImages},

	// OpenAI. https://github.com/teilomillet/gollm/issues/33
	{pattern: `max_completion_tokens`, kind: BadRequest, change: renameMaxTokens},
	// OpenAI. https://github.com/pipecat-ai/pipecat/issues/4043
	{pattern: `reasoning_effort`, kind: BadRequest, change: noReasoningWithTools},
	// Gemini, for a keyword of JSON Schema. https://github.com/pizza-bot-app/pizza-bot/issues/62
	{pattern: `unknown name .* at .*function_declarations`, kind: BadRequest, change: basicSchemas},
	// Gemini, for a call that it has not made itself. https://github.com/earendil-works/pi/issues/1829
	{pattern: `thought_signature`, kind: BadRequest, change: fillSignature},
	// DeepSeek, likewise. https://github.com/charmbracelet/crush/issues/2754, https://github.com/decolua/9router/issues/355
	{pattern: `missing .?reasoning_content|reasoning_content.*(?:must be passed back|is missing)`, kind: BadRequest, change: fillReasoning},
}

// retryHint matches the pause that Gemini and Groq name in a message.
// https://github.com/dyad-sh/dyad/issues/1469, https://github.com/elizaOS/eliza/issues/4040
var retryHint = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?:retry|try again) in ((?:[\d.]+(?:ms|s|m|h))+)`)
})

var wordingPatterns = sync.OnceValue(func() (patterns []*regexp.Regexp) {
	for _, w := range wordings {
		patterns = append(patterns, regexp.MustCompile(w.pattern))
	}
	return patterns
})

// findWording returns the entry for an error's text, or nil, and the number that it names, or 0.
func findWording(text string, status int) (_ *wording, number int) {
	blamesRequest := status == 0 || status == http.StatusRequestEntityTooLarge || kindOfStatus(status) == BadRequest
	for i, pattern := range wordingPatterns() {
		if !blamesRequest && status != wordings[i].status {
			continue
		}
		if m := pattern.FindStringSubmatch(text); m != nil {
			number, _ = strconv.Atoi(m[len(m)-1])
			return &wordings[i], number
		}
	}
	return nil, 0
}

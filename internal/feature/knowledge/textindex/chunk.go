package textindex

import (
	"iter"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// The sizes of chunks, as weights: see weight.
const (
	// targetWeight is the size up to which paragraphs are joined.
	targetWeight = 1200
	// maxWeight is the size above which a paragraph is split.
	maxWeight = 2800
	// minWeight is the size below which a chunk does not end at a heading. It bounds the number of chunks.
	minWeight = 100
	// maxHeadingBytes limits a heading, and all the headings of a chunk together.
	maxHeadingBytes = 200
)

// Chunk is a passage of a document.
type Chunk struct {
	// Headings are the heading lines that apply to Body and precede it.
	Headings string
	// Body is a substring of the document.
	Body string
}

// Text returns the passage with its headings.
func (c Chunk) Text() string { return c.Headings + c.Body }

// Split divides Markdown or plain text into chunks of about 300 and at most 700 model
// tokens. It cuts at headings and between paragraphs; in a long paragraph, between
// lines or sentences. All text but white space is in exactly one Body.
func Split(text string) []Chunk {
	var (
		chunks   []Chunk
		trail    []block // the headings that apply
		headings string  // of the open chunk
		start    int
		size     int
		hasBody  bool
	)
	flush := func(end int) {
		if body := strings.TrimSpace(text[start:end]); body != "" {
			chunks = append(chunks, Chunk{headings, body})
		}
		start, size, hasBody = end, 0, false
	}
	for bl := range blocks(text) {
		w := weight(text[bl.start:bl.end])
		if size >= minWeight && hasBody && (bl.level > 0 || size+w > targetWeight) || size > targetWeight {
			flush(bl.start)
		}
		if bl.level > 0 {
			trail = slices.DeleteFunc(trail, func(h block) bool { return h.level >= bl.level })
		}
		if size == 0 {
			start, headings = bl.start, joinHeadings(text, trail)
		}
		if bl.level > 0 {
			trail = append(trail, bl)
		}
		size, hasBody = size+w, hasBody || bl.level == 0
	}
	flush(len(text))
	return chunks
}

// joinHeadings returns as many of the innermost headings as fit, one per line.
func joinHeadings(text string, trail []block) (lines string) {
	for _, h := range slices.Backward(trail) {
		line := strings.TrimSpace(text[h.start:h.end]) + "\n"
		if len(line)+len(lines) > maxHeadingBytes {
			break
		}
		lines = line + lines
	}
	return lines
}

// block is a heading of a level from 1 to 6, or a piece of text with level 0.
type block struct{ start, end, level int }

// blocks divides a text into headings and paragraphs of at most maxWeight. Blank lines belong to the block before them.
func blocks(text string) iter.Seq[block] {
	return func(yield func(block) bool) {
		for start := 0; start < len(text); {
			length, level := nextBlock(text[start:])
			end := start + length
			for left := weight(text[start:end]); left > maxWeight; {
				cut := start + cutPoint(text[start:end])
				if !yield(block{start, cut, level}) {
					return
				}
				left -= weight(text[start:cut])
				start, level = cut, 0
			}
			if !yield(block{start, end, level}) {
				return
			}
			start = end
		}
	}
}

// nextBlock returns the length and level of the first block. A fenced code block has no headings.
func nextBlock(text string) (length, level int) {
	fence, ended, lines := "", false, 0
	for line := range strings.Lines(text) {
		trimmed := strings.TrimSpace(line)
		switch {
		case fence != "":
			if strings.HasPrefix(trimmed, fence) {
				fence = ""
			}
		case trimmed == "":
			ended = true
		case ended, length > 0 && headingLevel(line) > 0:
			return length, level
		case headingLevel(line) > 0:
			level, ended = headingLevel(line), true
		case lines == 1 && length+len(line) < maxHeadingBytes && len(trimmed) >= 3 && strings.Trim(trimmed, "=") == "":
			level, ended = 1, true
		case lines == 1 && length+len(line) < maxHeadingBytes && len(trimmed) >= 3 && strings.Trim(trimmed, "-") == "":
			level, ended = 2, true
		case strings.HasPrefix(trimmed, "```") && strings.Count(trimmed, "```") == 1, strings.HasPrefix(trimmed, "~~~"):
			fence = trimmed[:3]
		}
		length, lines = length+len(line), lines+1
	}
	return length, level
}

func headingLevel(line string) int {
	title := strings.TrimLeft(line, "#")
	if level := len(line) - len(title); level <= 6 && len(line) < maxHeadingBytes && strings.HasPrefix(title, " ") {
		return level
	}
	return 0
}

// weight estimates the length of a text in quarters of a model token.
func weight(text string) (w int) {
	for _, r := range text {
		w += runeWeight(r)
	}
	return w
}

func runeWeight(r rune) int {
	if r >= 0x2E80 { // mostly Chinese, Japanese and Korean
		return 4
	}
	return utf8.RuneLen(r)
}

// cutPoint returns where to end the first piece of a long paragraph, in the second half of
// targetWeight: after the last sentence, or else the last line, word or character.
func cutPoint(text string) int {
	cut, best, w, previous := 0, 0, 0, rune(0)
	for i, r := range text {
		if w += runeWeight(r); w > targetWeight {
			break
		}
		quality := 0
		switch {
		case w < targetWeight/2:
		case strings.ContainsRune("。！？", previous), unicode.IsSpace(r) && strings.ContainsRune(".!?।؟", previous):
			quality = 3
		case r == '\n':
			quality = 2
		case unicode.IsSpace(r), previous == '，':
			quality = 1
		}
		if previous = r; quality >= best {
			cut, best = i, quality
		}
	}
	return cut
}

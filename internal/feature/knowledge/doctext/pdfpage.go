package doctext

import (
	"math"
	"strings"

	"github.com/ledongthuc/pdf"
)

// matrix is an affine transformation, in PDF's order a b c d e f.
type matrix [6]float64

var identity = matrix{1, 0, 0, 1, 0, 0}

// then returns the transformation that applies m and then n.
func (m matrix) then(n matrix) matrix {
	return matrix{
		m[0]*n[0] + m[1]*n[2], m[0]*n[1] + m[1]*n[3],
		m[2]*n[0] + m[3]*n[2], m[2]*n[1] + m[3]*n[3],
		m[4]*n[0] + m[5]*n[2] + n[4], m[4]*n[1] + m[5]*n[3] + n[5],
	}
}

func translation(x, y float64) matrix { return matrix{1, 0, 0, 1, x, y} }

// graphicsState is the part of PDF's graphics state that positions text.
type graphicsState struct {
	ctm                                        matrix
	font                                       *font
	size, scale, charSpace, wordSpace, leading float64
}

// page interprets the content of a page or a form.
type page struct {
	graphicsState
	file       *pdfFile
	resources  pdf.Value
	fonts      map[string]*font
	depth      int
	saved      []graphicsState
	text, line matrix

	marks int // the depth of marked content
	// actualText replaces the glyphs of the marked content at actualMark, if that is not 0.
	actualText string
	actualMark int
}

func (f *pdfFile) interpret(content []byte, resources pdf.Value, state graphicsState, depth int) {
	p := &page{graphicsState: state, file: f, resources: resources, fonts: map[string]*font{}, depth: depth, text: identity, line: identity}
	count := 0
	for operator, operands := range operations(content) {
		if count++; count%1024 == 0 {
			f.checkTime()
		}
		var n matrix // the operands as numbers
		last := operand{}
		for i, o := range operands[:min(len(operands), len(n))] {
			n[i], last = o.number, o
		}
		p.setState(operator, n)
		p.draw(operator, operands, last)
	}
}

// setState handles the operators that take numbers.
func (p *page) setState(operator string, n matrix) {
	switch operator {
	case "q":
		if len(p.saved) < maxOperands {
			p.saved = append(p.saved, p.graphicsState)
		}
	case "Q":
		if last := len(p.saved) - 1; last >= 0 {
			p.graphicsState, p.saved = p.saved[last], p.saved[:last]
		}
	case "cm":
		p.ctm = n.then(p.ctm)
	case "BT":
		p.text, p.line = identity, identity
	case "Tm":
		p.text, p.line = n, n
	case "Td":
		p.newLine(n[0], n[1])
	case "TD":
		p.leading = -n[1]
		p.newLine(n[0], n[1])
	case "T*", "'":
		p.newLine(0, -p.leading)
	case `"`:
		p.wordSpace, p.charSpace = n[0], n[1]
		p.newLine(0, -p.leading)
	case "TL":
		p.leading = n[0]
	case "Tc":
		p.charSpace = n[0]
	case "Tw":
		p.wordSpace = n[0]
	case "Tz":
		p.scale = n[0] / 100
	case "Tf":
		p.size = n[1]
	}
}

func (p *page) newLine(x, y float64) {
	p.line = translation(x, y).then(p.line)
	p.text = p.line
}

// draw handles the operators that take strings and names.
func (p *page) draw(operator string, operands []operand, last operand) {
	switch operator {
	case "Tf":
		if len(operands) > 0 {
			name := operands[0].text
			if p.fonts[name] == nil {
				p.fonts[name] = p.file.font(p.resources.Key("Font").Key(name))
			}
			p.font = p.fonts[name]
		}
	case "Tj", "'", `"`:
		p.show(last.text)
	case "TJ":
		for _, item := range last.items {
			p.text = translation(-item.number/1000*p.size*p.scale, 0).then(p.text)
			p.show(item.text)
		}
	case "BMC", "BDC":
		p.marks++
		for i, item := range last.items {
			if item.kind == '/' && item.text == "ActualText" && i+1 < len(last.items) && p.actualMark == 0 {
				p.actualText, p.actualMark = textString(last.items[i+1].text), p.marks
			}
		}
	case "EMC":
		if p.marks--; p.marks < p.actualMark {
			p.actualText, p.actualMark = "", 0
		}
	case "Do":
		p.drawForm(p.resources.Key("XObject").Key(last.text))
	}
}

// textString decodes a string that is UTF-16 with a byte order mark, or else close to Latin-1.
func textString(data string) string {
	if rest, ok := strings.CutPrefix(data, "\xfe\xff"); ok {
		return fromUTF16(rest)
	}
	runes := make([]rune, len(data))
	for i := range runes {
		runes[i] = rune(data[i])
	}
	return string(runes)
}

func (p *page) drawForm(form pdf.Value) {
	if form.Key("Subtype").Name() != "Form" {
		return
	}
	if p.depth == maxNesting {
		panic("forms are nested too deeply")
	}
	state, resources := p.graphicsState, form.Key("Resources")
	if resources.IsNull() {
		resources = p.resources
	}
	if values := form.Key("Matrix"); values.Len() == len(identity) {
		var m matrix
		for i := range m {
			m[i] = values.Index(i).Float64()
		}
		state.ctm = m.then(state.ctm)
	}
	p.file.interpret(p.file.stream(form), resources, state, p.depth+1)
}

func (p *page) show(data string) {
	if p.font == nil {
		return
	}
	p.font.glyphs(data, func(code int, text string) {
		width, ok := p.font.widths[code]
		if !ok {
			width = p.font.missing
		}
		advance := width*p.size + p.charSpace
		if code == ' ' && !p.font.composite {
			advance += p.wordSpace
		}
		from := p.text.then(p.ctm)
		p.text = translation(advance*p.scale, 0).then(p.text)
		g := glyph{text: text, x: from[4], y: from[5], size: math.Abs(p.size) * math.Hypot(from[2], from[3]), estimated: p.font.estimated}
		// Producers also make the gaps between words with wide character spacing, so that is not part of the glyph.
		end := translation((width*p.size+min(p.charSpace, maxTracking*p.size))*p.scale, 0).then(from)
		g.endX, g.endY = end[4], end[5]
		if length := math.Copysign(math.Hypot(from[0], from[1]), p.size); length != 0 {
			g.dirX, g.dirY = from[0]/length, from[1]/length
		}
		if p.actualMark != 0 {
			g.text, g.replaced, p.actualText = p.actualText, true, ""
		}
		if p.file.left -= int64(len(g.text)); p.file.left < 0 {
			panic(errExpanded)
		}
		if p.file.out.add(g); len(p.file.glyphs) < maxLabelGlyphs {
			p.file.glyphs = append(p.file.glyphs, g)
		}
	})
}

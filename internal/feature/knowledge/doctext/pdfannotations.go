package doctext

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"unicode"

	"github.com/ledongthuc/pdf"
)

// What a user enters into a PDF is not in the content of its pages, but in their annotations.

const (
	hiddenFlags                             = 1<<1 | 1<<5 // of an annotation: Hidden and NoView
	passwordFlag, radioFlag, pushButtonFlag = 1 << 13, 1 << 15, 1 << 16
	// maxLabelGlyphs limits the glyphs of a page among which labels are sought.
	maxLabelGlyphs = 50_000
	// maxLabelDistance limits the distance of a field from its label, in points.
	maxLabelDistance = 400
)

// readAnnotations adds a line for each entry on the page that was just read.
func (f *pdfFile) readAnnotations(page pdf.Value) {
	f.out.endPage()
	defer func() {
		if r := recover(); r == errTimeout || r == errExpanded {
			panic(r)
		} else if r != nil {
			f.addEntry("(Some form fields or comments of this page are damaged.)")
		}
	}()
	annotations, labels := page.Key("Annots"), sync.OnceValue(func() []label { return labelsOf(f.glyphs) })
	for i := range annotations.Len() {
		f.checkTime()
		a := annotations.Index(i)
		kind, value, isButton := "", "", false
		switch subtype := a.Key("Subtype").Name(); {
		case a.Key("F").Int64()&hiddenFlags != 0, subtype == "Link", subtype == "Popup":
		case subtype == "Widget":
			kind = fmt.Sprintf("Form field %q", cmp.Or(f.textOf(inherited(a, "TU")), f.textOf(inherited(a, "T"))))
			value, isButton = f.fieldValue(a), inherited(a, "FT").Name() == "Btn"
		case subtype == "FreeText":
			kind, value = "Added text", f.textOf(a.Key("Contents"))
		case f.comments:
			kind, value = "Comment", f.textOf(a.Key("Contents"))
		}
		if value == "" {
			continue
		}
		if label := nearestLabel(labels(), a.Key("Rect"), isButton); label != "" {
			kind += fmt.Sprintf(" near %.100q", label)
		}
		f.addEntry(kind + ": " + value)
	}
}

func (f *pdfFile) addEntry(text string) {
	if f.left -= int64(len(text)); f.left < 0 {
		panic(errExpanded)
	}
	f.out.done = append(f.out.done, paragraph+text...)
}

// inherited returns an attribute of a field, or of its closest ancestor that has it.
func inherited(field pdf.Value, key string) pdf.Value {
	for depth := 0; depth < maxNesting && !field.IsNull() && field.Key(key).IsNull(); depth++ {
		field = field.Key("Parent")
	}
	return field.Key(key)
}

func (f *pdfFile) textOf(v pdf.Value) string {
	text := cmp.Or(v.Text(), v.Name())
	if utf8, ok := strings.CutPrefix(v.RawString(), "\uFEFF"); ok {
		text = utf8
	} else if v.Kind() == pdf.Stream {
		text = textString(strings.TrimSuffix(string(f.stream(v)), "\n"))
	}
	return strings.TrimSpace(text)
}

// fieldValue returns what a field shows, or "".
func (f *pdfFile) fieldValue(widget pdf.Value) string {
	value, flags := inherited(widget, "V"), inherited(widget, "Ff").Int64()
	switch kind := inherited(widget, "FT").Name(); {
	case flags&(passwordFlag|pushButtonFlag) != 0:
		return ""
	case kind == "Sig" && !value.IsNull():
		return "signed (not verified)"
	case kind == "Btn":
		state := cmp.Or(widget.Key("AS").Name(), f.textOf(value), "Off")
		states := widget.Key("AP").Key("N") // the buttons of a group share the value, and each has one state
		if state == "Off" || states.Kind() == pdf.Dict && !slices.Contains(states.Keys(), state) {
			return "not checked"
		} else if flags&radioFlag != 0 {
			return "checked (" + state + ")"
		}
		return "checked"
	}
	chosen := []string{f.textOf(value)}
	for i := range value.Len() {
		chosen = append(chosen[:i], f.textOf(value.Index(i)))
	}
	options, shown := inherited(widget, "Opt"), map[string]string{}
	for i := range options.Len() {
		pair := options.Index(i)
		shown[f.textOf(pair.Index(0))] = f.textOf(pair.Index(1))
	}
	for i, code := range chosen {
		chosen[i] = cmp.Or(shown[code], code)
	}
	return strings.Join(chosen, ", ")
}

// label is a run of text on a page. Many forms name their fields only by number.
type label struct {
	text           string
	left, right, y float64 // y is the middle of its letters
}

func labelsOf(glyphs []glyph) (labels []label) {
	glyphs = slices.DeleteFunc(glyphs, func(g glyph) bool { return g.text == "_" })
	for len(glyphs) > 0 {
		var run layout
		first := glyphs[0]
		end := first.endX
		run.add(first)
		for glyphs = glyphs[1:]; len(glyphs) > 0; glyphs = glyphs[1:] {
			g := glyphs[0]
			if math.Abs(g.y-first.y) > lineGap*g.size || math.Abs(g.x-end) > g.size {
				break
			}
			if run.add(g); g.text != " " {
				end = g.endX
			}
		}
		if text := strings.TrimSpace(run.String()); strings.ContainsFunc(text, unicode.IsLetter) {
			labels = append(labels, label{text, first.x, end, first.y + first.size/3})
		}
	}
	return labels
}

// nearestLabel prefers text on the same line: after a button, and before anything else.
func nearestLabel(labels []label, rect pdf.Value, isButton bool) (text string) {
	at := func(i int) float64 { return rect.Index(i).Float64() }
	left, right, bottom, top := min(at(0), at(2)), max(at(0), at(2)), min(at(1), at(3)), max(at(1), at(3))
	best := float64(maxLabelDistance)
	for _, l := range labels {
		before, after := max(0, left-l.right), max(0, l.left-right)
		if isButton {
			before *= 2
		} else if after > 0 {
			after += maxLabelDistance / 2
		}
		if distance := before + after + 15*max(0, l.y-top) + 40*max(0, bottom-l.y); distance < best {
			text, best = l.text, distance
		}
	}
	return text
}

package main

import (
	"fmt"
	"slices"
	"strings"
)

// A declaration is a type, a member, or another fact that programs can rely on, such as a supertype or a setter.
type declaration struct {
	name       string // overloads share it
	signature  string // without the parameters
	parameters []parameter
	// requiredBy names the interface whose implementations must have this member, if there is one.
	requiredBy string
}

type parameter struct {
	text       string // the type, the default, and the name if callers use it
	optional   bool
	positional bool
}

func (p parameter) withDefault() parameter {
	p.optional = true
	return p
}

func (d declaration) String() string {
	var texts []string
	for _, p := range d.parameters {
		texts = append(texts, p.text)
	}
	return strings.Replace(d.signature, "()", "("+strings.Join(texts, ", ")+")", 1)
}

// replaces reports whether d is old, or old with further parameters that callers can omit.
func (d declaration) replaces(old declaration) bool {
	if d.name != old.name || d.signature != old.signature {
		return false
	}
	rest := old.parameters
	for _, p := range d.parameters {
		switch {
		case len(rest) > 0 && (p == rest[0] || old.requiredBy == "" && p == rest[0].withDefault()):
			rest = rest[1:]
		case !p.optional, old.requiredBy != "", p.positional && len(rest) > 0:
			return false
		}
	}
	return len(rest) == 0
}

// documented holds the names that the user docs show. The guides describe all SDKs at once, so reply_to also
// stands for replyTo.
type documented map[string]bool

func parseDocumented(names string) documented {
	docs := documented{}
	for name := range strings.FieldsSeq(names) {
		docs[fold(name)] = true
	}
	return docs
}

func fold(name string) string { return strings.ToLower(strings.ReplaceAll(name, "_", "")) }

// shows reports whether the docs have a declaration's own name, or the type's name for a constructor.
// A member's type need not appear, because examples seldom name the types of their values.
func (docs documented) shows(name string) bool {
	name, _, _ = strings.Cut(name, " ") // as in "Room as Hashable"
	name = strings.TrimSuffix(name, ".init")
	return docs[fold(name[strings.LastIndex(name, ".")+1:])]
}

// breaks lists the changes that can stop a program that follows the docs from compiling, or change its default
// arguments.
func breaks(old, now []declaration, docs documented) (found []string) {
	named := func(list []declaration, name string) int {
		return slices.IndexFunc(list, func(d declaration) bool { return d.name == name })
	}
	for _, was := range old {
		if !docs.shows(was.name) {
			continue
		}
		if i := named(now, was.name); i < 0 {
			found = append(found, was.name+": removed")
		} else if !slices.ContainsFunc(now, func(d declaration) bool { return d.replaces(was) }) {
			found = append(found, fmt.Sprintf("%s: changed from %q to %q", was.name, was, now[i]))
		}
	}
	for _, is := range now {
		wasRequired := func(d declaration) bool { return d.requiredBy != "" && is.replaces(d) }
		if named(old, is.requiredBy) >= 0 && docs.shows(is.requiredBy) && !slices.ContainsFunc(old, wasRequired) {
			found = append(found, fmt.Sprintf("%s: existing implementations of %s lack it", is.name, is.requiredBy))
		}
	}
	slices.Sort(found)
	return found
}

// cutParameters removes the content of the first parentheses from a signature, and splits it at its own commas.
func cutParameters(signature string) (rest string, parameters []string) {
	before, list, _ := strings.Cut(signature, "(")
	depth, start := 0, 0
	for i, c := range list {
		switch {
		case depth == 0 && (c == ',' || c == ')'):
			if p := strings.TrimSpace(list[start:i]); p != "" {
				parameters = append(parameters, p)
			}
			if start = i + 1; c == ')' {
				return before + "(" + list[i:], parameters
			}
		case strings.HasPrefix(list[i:], "<< "), strings.HasPrefix(list[i:], "< "): // an operator in a default
		case strings.ContainsRune("([{<", c):
			depth++
		case strings.ContainsRune(")]}>", c) && !strings.HasSuffix(list[:i], "-"):
			depth--
		}
	}
	return signature, nil
}

func collapseSpaces(text string) string { return strings.Join(strings.Fields(text), " ") }

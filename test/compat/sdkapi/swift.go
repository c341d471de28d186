package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// A symbolGraph is the output of "swiftc -emit-symbol-graph".
type symbolGraph struct {
	Symbols       []symbol
	Relationships []struct{ Kind, Source, Target, TargetFallback string }
}

type symbol struct {
	Identifier           struct{ Precise string }
	Kind                 struct{ Identifier string }
	PathComponents       []string
	DeclarationFragments []struct{ Kind, Spelling string }
}

var (
	swiftCallable = regexp.MustCompile(`\.(init|method|func|op|subscript)$`)
	swiftLet      = regexp.MustCompile(`\blet (.*)`)
)

func readSwift(folder string) ([]declaration, error) {
	text, err := os.ReadFile(filepath.Join(folder, "Starling.symbols.json"))
	if err != nil {
		return nil, err
	}
	var graph symbolGraph
	if err := json.Unmarshal(text, &graph); err != nil {
		return nil, fmt.Errorf("invalid symbol graph in %s: %w", folder, err)
	}
	return graph.declarations(), nil
}

func (g symbolGraph) declarations() (all []declaration) {
	names, protocols, hasDefault := map[string]string{}, map[string]string{}, map[string]bool{}
	for _, s := range g.Symbols {
		names[s.Identifier.Precise], _, _ = strings.Cut(strings.Join(s.PathComponents, "."), "(")
	}
	for _, r := range g.Relationships {
		switch r.Kind {
		case "conformsTo", "inheritsFrom":
			all = append(all, declaration{name: names[r.Source] + " as " + cmp.Or(names[r.Target], r.TargetFallback)})
		case "requirementOf":
			protocols[r.Source] = names[r.Target]
		case "defaultImplementationOf":
			hasDefault[r.Target] = true
		}
	}
	for _, s := range g.Symbols {
		id := s.Identifier.Precise
		d := declaration{name: names[id], signature: s.text()}
		if !hasDefault[id] {
			d.requiredBy = protocols[id]
		}
		if swiftCallable.MatchString(s.Kind.Identifier) {
			d.signature, d.parameters = swiftParameters(d.signature)
		} else if strings.HasSuffix(s.Kind.Identifier, ".property") && d.requiredBy == "" {
			// Callers cannot tell a stored property from a computed one.
			text := swiftLet.ReplaceAllString(d.signature, "var $1 { get }")
			d.signature = strings.TrimSuffix(strings.TrimSuffix(text, " { get }"), " { get set }")
			if !strings.Contains(text, "{") || strings.HasSuffix(text, " set }") {
				all = append(all, declaration{name: d.name + " (setter)"})
			}
		}
		all = append(all, d)
	}
	return all
}

// text returns the declaration without the parameter names that only its body uses.
func (s symbol) text() string {
	var b strings.Builder
	for _, f := range s.DeclarationFragments {
		if f.Kind != "internalParam" {
			b.WriteString(f.Spelling)
		}
	}
	return strings.ReplaceAll(collapseSpaces(b.String()), " :", ":")
}

func swiftParameters(signature string) (rest string, parameters []parameter) {
	rest, list := cutParameters(signature)
	for _, text := range list {
		parameters = append(parameters, parameter{text, strings.Contains(text, " = "), strings.HasPrefix(text, "_:")})
	}
	return rest, parameters
}

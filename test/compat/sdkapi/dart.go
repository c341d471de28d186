package main

import (
	"html"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// The Dart SDK has no machine-readable API dump, so these match the pages of the version that .ci/dart pins.
var (
	dartHeading    = regexp.MustCompile(`<h1> ?<span class="kind-(class|enum|mixin|extension|extension-type|library)">.*?</h1>`)
	dartSupertypes = regexp.MustCompile(`<dt>(?:Inheritance|Implemented types|Mixed-in types)</dt>.*?</dd>`)
	dartListItem   = regexp.MustCompile(`<li><a .*?</li>`)
	dartMember     = regexp.MustCompile(`<dt id="([^"]+)" class="([^"]*)">(.*?)</dt> ?<dd(.*?)</dd>`)
	dartConst      = regexp.MustCompile(`constructor-modifier[^>]*>const`)
	dartUnexported = regexp.MustCompile(`class="type-(annotation|parameter)">[A-Z_]\w`) // exported types are links
	dartFinalType  = regexp.MustCompile(`kind-(enum|extension|library)|feature-(final|sealed)`)
	// dartOptional matches the start of the optional parameters, and dartName the name of a parameter.
	dartOptional = regexp.MustCompile(`^[{\[] ?`)
	dartName     = regexp.MustCompile(` \w+( = .*|\(.*)?$`)
	htmlTag      = regexp.MustCompile(`<[^>]*>`)
)

func readDart(folder string) (all []declaration, err error) {
	pages, err := filepath.Glob(filepath.Join(folder, "*", "*.html"))
	if err != nil {
		return nil, err
	}
	for _, path := range pages {
		page, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		owner := filepath.Base(filepath.Dir(path))
		if name, _, _ := strings.Cut(strings.TrimSuffix(filepath.Base(path), ".html"), "-"); name != "index" {
			owner += "." + name
		}
		all = append(all, parseDartPage(owner, collapseSpaces(string(page)))...)
	}
	return all, nil
}

// parseDartPage returns the declarations on the page of a library or a type.
func parseDartPage(owner, page string) []declaration {
	heading := dartHeading.FindString(page)
	if heading == "" {
		return nil
	}
	all := []declaration{{name: owner, signature: plainText(heading)}}
	for _, item := range dartListItem.FindAllString(strings.Join(dartSupertypes.FindAllString(page, -1), ""), -1) {
		all = append(all, declaration{name: owner + " as " + plainText(item)})
	}
	for section := range strings.SplitSeq(page, "<section") {
		isConstructor := strings.Contains(section, "<h2>Constructors")
		isStatic := strings.Contains(section, "<h2>Static") || strings.Contains(section, "<h2>Constants")
		for _, m := range dartMember.FindAllStringSubmatch(section, -1) {
			name, class, markup, notes := m[1], m[2], m[3], m[4]
			if isConstructor && dartUnexported.MatchString(markup) {
				continue // only the SDK has its arguments
			}
			d := declaration{name: owner + "." + name, signature: plainText(markup)}
			if strings.Contains(class, "callable") {
				d.signature, d.parameters = dartParameters(d.signature)
			}
			if strings.Contains(d.signature, "↔") {
				d.signature = strings.Replace(d.signature, "↔", "→", 1)
				all = append(all, declaration{name: d.name + " (setter)"})
			}
			if dartConst.MatchString(notes) {
				all = append(all, declaration{name: d.name + " (const)"})
			}
			if isStatic {
				d.signature = "static " + d.signature
			} else if !isConstructor && !dartFinalType.MatchString(heading) {
				d.requiredBy = owner
			}
			all = append(all, d)
		}
	}
	return all
}

func dartParameters(signature string) (rest string, parameters []parameter) {
	rest, list := cutParameters(signature)
	for _, entry := range list {
		group, optional, named := []string{entry}, dartOptional.MatchString(entry), entry[0] == '{'
		if optional {
			_, group = cutParameters("(" + entry[1:len(entry)-1] + ")")
		}
		for _, text := range group {
			if !named {
				text = dartName.ReplaceAllString(text, "$1")
			}
			parameters = append(parameters, parameter{text, optional && !strings.HasPrefix(text, "required "), !named})
		}
	}
	return rest, parameters
}

func plainText(markup string) string {
	return collapseSpaces(html.UnescapeString(htmlTag.ReplaceAllString(markup, "")))
}

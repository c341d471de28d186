package main

import (
	"fmt"
	"os"
	"strings"
)

// readKotlin reads the output of ListApi.java.
func readKotlin(path string) (all []declaration, err error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	for line := range strings.Lines(string(text)) {
		fields := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
		if len(fields) != 3 {
			return nil, fmt.Errorf("%s: the line %q has %d fields, want 3", path, line, len(fields))
		}
		d := declaration{name: fields[0], requiredBy: fields[1]}
		d.signature, d.parameters = kotlinParameters(fields[2])
		all = append(all, d)
	}
	return all, nil
}

// kotlinParameters keeps the names and the order, because callers may rely on either.
func kotlinParameters(signature string) (rest string, parameters []parameter) {
	rest, list := cutParameters(signature)
	for _, text := range list {
		text, optional := strings.CutSuffix(text, " = ...") // the metadata lacks the value
		parameters = append(parameters, parameter{text, optional, true})
	}
	return rest, parameters
}

// Command sdkapi fails if an SDK breaks source code that follows the user docs of its last release.
//
//	sdkapi dart RELEASED NEW DOCUMENTED     two output folders of "dart doc"
//	sdkapi kotlin RELEASED NEW DOCUMENTED   two outputs of ListApi.java
//	sdkapi swift RELEASED NEW DOCUMENTED    two folders of symbol graphs
//
// DOCUMENTED is a file with the names that those docs show, from "artifact.sh documented".
package main

import (
	"errors"
	"fmt"
	"os"
	"strings"
)

// minDeclarations catches a reader that no longer understands its input, and would accept everything.
const minDeclarations = 300

var readers = map[string]func(path string) ([]declaration, error){
	"dart": readDart, "kotlin": readKotlin, "swift": readSwift,
}

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) != 4 || readers[args[0]] == nil {
		return errors.New("usage: sdkapi dart|kotlin|swift RELEASED NEW DOCUMENTED")
	}
	read := readers[args[0]]
	old, err := read(args[1])
	if err != nil {
		return err
	}
	now, err := read(args[2])
	if err != nil {
		return err
	}
	names, err := os.ReadFile(args[3])
	if err != nil {
		return err
	}
	docs, shown := parseDocumented(string(names)), 0
	for _, d := range old {
		if docs.shows(d.name) {
			shown++
		}
	}
	if shown < minDeclarations {
		return fmt.Errorf("found %d documented declarations in %s, want at least %d", shown, args[1], minDeclarations)
	}
	fmt.Printf("compared %d of %d released declarations, which the docs show\n", shown, len(old))
	if found := breaks(old, now, docs); len(found) > 0 {
		return errors.New(strings.Join(found, "\n"))
	}
	return nil
}

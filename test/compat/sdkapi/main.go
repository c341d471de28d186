// Command sdkapi fails if the Dart or Swift SDK breaks source code that uses its last release.
//
//	sdkapi dart RELEASED NEW    two output folders of "dart doc"
//	sdkapi swift RELEASED NEW   two folders of symbol graphs
package main

import (
	"errors"
	"fmt"
	"os"
	"strings"
)

// minDeclarations catches a reader that no longer understands its input, and would accept everything.
const minDeclarations = 500

var readers = map[string]func(folder string) ([]declaration, error){"dart": readDart, "swift": readSwift}

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) != 3 || readers[args[0]] == nil {
		return errors.New("usage: sdkapi dart|swift RELEASED NEW")
	}
	read := readers[args[0]]
	old, err := read(args[1])
	if err != nil {
		return err
	}
	if len(old) < minDeclarations {
		return fmt.Errorf("found %d declarations in %s, want at least %d", len(old), args[1], minDeclarations)
	}
	now, err := read(args[2])
	if err != nil {
		return err
	}
	fmt.Printf("compared %d released declarations\n", len(old))
	if found := breaks(old, now); len(found) > 0 {
		return errors.New(strings.Join(found, "\n"))
	}
	return nil
}

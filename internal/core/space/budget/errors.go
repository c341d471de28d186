package budget

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// HidePaths returns a file system error without the folders in its text, because clients may see it.
func HidePaths(err error) error {
	var paths []string
	if e := (*fs.PathError)(nil); errors.As(err, &e) {
		paths = append(paths, e.Path)
	}
	if e := (*os.LinkError)(nil); errors.As(err, &e) {
		paths = append(paths, e.Old, e.New)
	}
	if paths == nil {
		return err
	}
	text := err.Error()
	for _, path := range paths {
		folder, _ := filepath.Split(path)
		text = strings.ReplaceAll(text, folder, "")
	}
	return &rewordedError{text, err}
}

type rewordedError struct {
	text  string
	cause error
}

func (e *rewordedError) Error() string { return e.text }
func (e *rewordedError) Unwrap() error { return e.cause }

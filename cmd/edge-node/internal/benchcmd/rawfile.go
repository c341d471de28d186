package benchcmd

import (
	"encoding/json"
	"os"
)

// rawFile is the file of --output. Each line is written at once, so a failed run keeps its earlier steps.
type rawFile struct{ file *os.File }

// createRawFile returns a rawFile that saves nothing if path is empty.
func createRawFile(path string) (rawFile, error) {
	if path == "" {
		return rawFile{}, nil
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	return rawFile{file}, err
}

func (f rawFile) save(line any) error {
	if f.file == nil {
		return nil
	}
	return json.NewEncoder(f.file).Encode(line)
}

func (f rawFile) close() error {
	if f.file == nil {
		return nil
	}
	return f.file.Close()
}

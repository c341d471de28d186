package client

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/starling-im/starling/internal/atomicfile"
)

// Storage keeps the outbox, and the addresses of Config.Nearest, across restarts. Keys consist of ASCII letters, digits
// and dashes. Values contain the messages' text unencrypted. Calls may overlap.
//
// Several users can share a Storage, but each with only one client at a time.
type Storage interface {
	// Put stores a value durably. The message is sent only after Put has returned.
	Put(key string, value []byte) error
	// Delete removes a value, if it exists. It delays the connection's other responses, so it should be quick.
	Delete(key string) error
	// List returns the values whose keys have the prefix.
	List(prefix string) (map[string][]byte, error)
}

// FileStorage is a Storage with one file for each message. Use NewFileStorage.
type FileStorage struct{ dir string }

// storedExtension tells complete files from those that a crash has left half written.
const storedExtension = ".send"

// NewFileStorage returns a [Storage] in the folder dir, which it creates if necessary. Only the
// current operating system user can read the files.
func NewFileStorage(dir string) (*FileStorage, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("client: cannot create the storage folder %q: %w", dir, err)
	}
	return &FileStorage{dir}, nil
}

func (s *FileStorage) path(key string) (string, error) {
	if !filepath.IsLocal(key) || filepath.Base(key) != key {
		return "", fmt.Errorf("client: invalid storage key %q", key)
	}
	return filepath.Join(s.dir, key+storedExtension), nil
}

// Put writes and syncs the key's file.
func (s *FileStorage) Put(key string, value []byte) error {
	path, err := s.path(key)
	if err != nil {
		return err
	}
	return atomicfile.WriteSync(path, value)
}

// Delete removes the key's file.
func (s *FileStorage) Delete(key string) error {
	path, err := s.path(key)
	if err != nil {
		return err
	}
	if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// List reads the files whose keys have the prefix.
func (s *FileStorage) List(prefix string) (map[string][]byte, error) {
	entries, err := os.ReadDir(s.dir)
	if err != nil {
		return nil, err
	}
	values := map[string][]byte{}
	for _, entry := range entries {
		if key, ok := strings.CutSuffix(entry.Name(), storedExtension); ok && strings.HasPrefix(key, prefix) {
			if values[key], err = os.ReadFile(filepath.Join(s.dir, entry.Name())); err != nil {
				return nil, err
			}
		}
	}
	return values, nil
}

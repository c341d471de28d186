package attachment

import (
	"bytes"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/room"
)

// A deleted message loses its content, but keeps room.Detail.FileTags: a random nonce, and then a keyed
// hash of each file that it named. Without the cluster's key they tell only the number of files.

const (
	tagNonceBytes, tagBytes = 8, 6
	maxTags                 = (room.FileTagsBytes - tagNonceBytes) / tagBytes
)

func (s *Service) tagOf(nonce []byte, file string) []byte {
	h := hmac.New(sha256.New, s.cfg.Keyring.ObjectNames())
	fmt.Fprintf(h, "file tag %x %s", nonce, file)
	return h.Sum(nil)[:tagBytes]
}

// withTags returns the detail of a command with the tags of its files, and with no others.
func (s *Service) withTags(c *room.Command) *room.Detail {
	d := c.Detail.WithoutNodeFields()
	if c.Kind != room.Message && c.Kind != room.Action && c.Kind != room.Edit {
		return d
	}
	named := namedFiles(c)
	if len(named) == 0 || !s.tagsFiles() {
		return d
	}
	tags := make([]byte, tagNonceBytes)
	_, _ = rand.Read(tags) // it never fails
	for _, file := range named[:min(len(named), maxTags)] {
		tags = append(tags, s.tagOf(tags[:tagNonceBytes], file)...)
	}
	var tagged room.Detail
	if d != nil {
		tagged = *d
	}
	tagged.FileTags = string(tags)
	return &tagged
}

func (s *Service) tagsFiles() bool { return s.cfg.Cluster.Supports(directory.LevelRelease05) }

// namedFiles returns a command's references, and then any other text that has the form of a file's ID.
func namedFiles(c *room.Command) (named []string) {
	for _, ref := range references(c.Type, c.Content, c.Detail) {
		named = append(named, ref.ID)
	}
	for _, text := range textsOf(&room.Event{Content: c.Content, Detail: c.Detail}) {
		for start, i := 0, 0; i <= len(text) && len(named) < maxTags; i++ {
			if i < len(text) && isHexDigit(text[i]) {
				continue
			}
			if run := text[start:i]; len(run) == 2*sha256.Size && !slices.Contains(named, run) {
				named = append(named, run)
			}
			start = i + 1
		}
	}
	return named
}

func isHexDigit(b byte) bool { return '0' <= b && b <= '9' || 'a' <= b && b <= 'f' }

// hadFile reports whether the tags of an event include a file.
func (s *Service) hadFile(e *room.Event, file string) bool {
	if e.Detail == nil || len(e.Detail.FileTags) < tagNonceBytes {
		return false
	}
	tags := []byte(e.Detail.FileTags)
	wanted := s.tagOf(tags[:tagNonceBytes], file)
	for tag := range slices.Chunk(tags[tagNonceBytes:], tagBytes) {
		if bytes.Equal(tag, wanted) {
			return true
		}
	}
	return false
}

package slack

import (
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/japanese"
	"golang.org/x/text/encoding/korean"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/traditionalchinese"

	"github.com/starling-im/starling/cmd/edge-node/internal/importer/archive"
	"github.com/starling-im/starling/cmd/edge-node/internal/importer/workspace"
)

var (
	dayFile       = regexp.MustCompile(`/\d{4}-\d\d-\d\d\.json$`)
	channelFolder = regexp.MustCompile(`^(teams/[^/]+/)?[^/]+$`)
	// The comments on a canvas are in FC:FILE:TITLE. Windows replaces the colons.
	canvasFolder = regexp.MustCompile(`^(teams/[^/]+/)?FC[:_]F`)
)

// codePages are those in which Windows reads and writes the names in a ZIP archive.
var codePages = []encoding.Encoding{
	japanese.ShiftJIS, simplifiedchinese.GBK, traditionalchinese.Big5, korean.EUCKR,
	charmap.CodePage437, charmap.CodePage850, charmap.CodePage852, charmap.CodePage866,
}

func isASCII(s string) bool {
	return !strings.ContainsFunc(s, func(r rune) bool { return r > unicode.MaxASCII })
}

// addAliases records the other names that a channel's folder can have. A name that fits two channels fits none.
func (r *reader) addAliases(c *workspace.Channel, folder string, in channel) {
	names := []string{in.ID}
	if !isASCII(in.Name) {
		for _, page := range codePages {
			if written, err := page.NewEncoder().String(in.Name); err == nil {
				names = append(names, written)
			}
			if misread, err := page.NewDecoder().String(in.Name); err == nil && !strings.ContainsRune(misread, unicode.ReplacementChar) {
				names = append(names, misread)
			}
		}
	}
	for _, name := range names {
		alias, err := archive.Clean(folder + name)
		if err != nil || name == "" {
			continue
		}
		if other, seen := r.aliases[alias]; seen && other != c {
			r.aliases[alias] = nil
		} else {
			r.aliases[alias] = c
		}
	}
}

// matchFolders returns the channel of each file of messages, or nil if the file is left out.
func (r *reader) matchFolders(days []string) ([]*workspace.Channel, error) {
	channels, empty := make([]*workspace.Channel, len(days)), maps.Clone(r.Channels)
	listed := len(empty)
	for i, name := range days {
		switch folder := path.Dir(name); {
		case r.Channels[folder] != nil:
			channels[i] = r.Channels[folder]
		case r.aliases[folder] != nil:
			channels[i] = r.aliases[folder]
		case canvasFolder.MatchString(folder), !channelFolder.MatchString(folder):
			r.LeftOut[otherFiles]++
			continue
		default:
			channels[i], r.Unlisted = r.Channel(folder), append(r.Unlisted, folder)
		}
		delete(empty, channels[i].Key)
	}
	if len(r.Unlisted) > 0 && len(empty) == listed {
		return nil, fmt.Errorf("no folder of messages, such as %.200q, matches a channel of channels.json, so nobody could read them: import the original ZIP archive", r.Unlisted[0])
	}
	folders, names := slices.DeleteFunc(slices.Clone(r.Unlisted), isASCII), slices.DeleteFunc(slices.Sorted(maps.Keys(empty)), isASCII)
	if len(folders) > 0 && len(names) > 0 {
		return nil, fmt.Errorf("the folder %.200q matches no channel, and the channel %.200q has no folder: import the original ZIP archive, or rename the folder", folders[0], names[0])
	}
	return channels, nil
}

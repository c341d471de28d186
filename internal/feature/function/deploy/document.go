package deploy

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/appstore"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/wire"
)

const (
	// documentName is the name of an app's document in the app store.
	documentName = "functions"
	// format is the version of document, and of the code values that it refers to.
	format = 1
)

// document is the stored form of an app's functions.
type document struct {
	Format int `json:"v"`
	// Generation counts the changes. The document outlives its last function, so this never falls.
	Generation uint64     `json:"generation"`
	Functions  []function `json:"functions"` // sorted by name
}

type function struct {
	Name     string            `json:"name"`
	Created  time.Time         `json:"created"`
	Active   uint32            `json:"active"`   // the number of one of Versions
	Last     uint32            `json:"last"`     // the highest number so far
	Versions []version         `json:"versions"` // newest first
	Secrets  map[string]string `json:"secrets,omitempty"`
}

// version is what one deployment set.
type version struct {
	Number     uint32    `json:"number"`
	Deployed   time.Time `json:"deployed"`
	RolledBack bool      `json:"rolled_back,omitzero"` // from feature level 3
	program
	settings
}

// program is a built file.
type program struct {
	Filename   string                   `json:"filename"`
	SourceHash string                   `json:"source_hash"`
	Code       peerop.FunctionCode      `json:"code"`
	Exports    []string                 `json:"exports"`
	Schedules  []admin.FunctionSchedule `json:"schedules,omitempty"`
	Tool       *admin.FunctionTool      `json:"tool,omitempty"`
}

// settings are the parts of admin.FunctionSpec that a version keeps. The lists are sorted.
type settings struct {
	Hosts      []string `json:"hosts,omitempty"`
	Rooms      []string `json:"rooms,omitempty"`
	FailClosed bool     `json:"fail_closed,omitzero"`
	// These need feature level 8.
	FailOpen        bool `json:"fail_open,omitzero"`
	FailOpenAtSites bool `json:"fail_open_at_sites,omitzero"`
}

func (d *document) find(name string) (int, bool) {
	return slices.BinarySearchFunc(d.Functions, name, func(f function, name string) int { return strings.Compare(f.Name, name) })
}

// version returns the version with a number, or nil.
func (f *function) version(number uint32) *version {
	if i := slices.IndexFunc(f.Versions, func(v version) bool { return v.Number == number }); i >= 0 {
		return &f.Versions[i]
	}
	return nil
}

func (f *function) active() *version { return f.version(f.Active) }

// describe returns f without its secret values.
func (f *function) describe() admin.FunctionInfo {
	v := f.active()
	info := admin.FunctionInfo{Function: admin.Function{
		Name: f.Name, Version: v.Number, Kind: v.Code.Kind, Hash: v.Code.Hash, Bytes: v.Code.Bytes, Filename: v.Filename, SourceHash: v.SourceHash,
		Exports: v.Exports, Schedules: v.Schedules, Tool: v.Tool, Hosts: v.Hosts, Rooms: v.Rooms, FailClosed: v.FailClosed,
		FailOpen: v.FailOpen, FailOpenAtSites: v.FailOpenAtSites,
		SecretNames: slices.Sorted(maps.Keys(f.Secrets)), Created: f.Created, Deployed: v.Deployed,
	}}
	for _, v := range f.Versions {
		info.Versions = append(info.Versions, admin.FunctionVersion{Version: v.Number, Filename: v.Filename, SourceHash: v.SourceHash, Bytes: v.Code.Bytes, Deployed: v.Deployed, RolledBack: v.RolledBack})
	}
	return info
}

// describe returns what a function would be with v as its active version.
func (v *version) describe(name string) admin.Function {
	return (&function{Name: name, Active: v.Number, Versions: []version{*v}}).describe().Function
}

func decode(app string, value []byte) (d document, err error) {
	err = json.Unmarshal(value, &d) // its error could quote a secret
	switch {
	case d.Format > format:
		return document{}, wire.Errorf(wire.CodeNewerFormat, "the functions of app %q are stored in format %d, and this release reads format %d: upgrade this node", app, d.Format, format)
	case err != nil || slices.ContainsFunc(d.Functions, func(f function) bool { return f.active() == nil }):
		return document{}, wire.Errorf(wire.CodeInternal, "the stored functions of app %q are damaged: restore the app from a backup", app)
	}
	return d, nil
}

// merge adds the functions of a backup. The restore has stored their code before.
func merge(_ string, d *document, archived document) []admin.RestoredItem {
	items := appstore.MergeByName(&d.Functions, archived.Functions, "function", MaxFunctions, func(f function) string { return f.Name })
	slices.SortFunc(d.Functions, func(a, b function) int { return strings.Compare(a.Name, b.Name) })
	d.Format, d.Generation = max(d.Format, archived.Format), max(d.Generation, archived.Generation)+1
	return items
}

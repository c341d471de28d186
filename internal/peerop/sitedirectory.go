package peerop

import (
	"encoding/json"

	"github.com/starling-im/starling/internal/core/dirsync/delta"
)

// SiteDirectoryArgs describe the directory that a site node has.
type SiteDirectoryArgs struct {
	Epoch, Seq uint64
	Digest     string // see directory.State.Digest
	// Wait delays the response for some seconds, or until the site's part has changed.
	Wait bool `arg:"flag=wait"`
	// Newest asks for all changes that were committed before the call.
	Newest bool `arg:"flag=newest"`
	// Delta accepts SiteView.Delta, and lets Wait last for minutes. From feature level 4.
	Delta bool `arg:"flag=delta"`
	// Heads is the last SiteView.Heads. Wait also ends when that changes.
	Heads string `arg:"key=heads"`
}

// SiteView is a site's part of the directory at a position in the directory's log.
type SiteView struct {
	Epoch uint64 `json:"epoch"`
	Seq   uint64 `json:"seq"`
	// State is a snapshot. It is empty if the caller has the same content, or is not behind.
	State json.RawMessage `json:"state,omitempty"`
	// Delta takes the place of State. It turns the caller's snapshot into one with Digest, both at
	// version 0. Version is the real one.
	Delta   []delta.Step `json:"delta,omitempty"`
	Digest  string       `json:"digest,omitzero"`
	Version uint64       `json:"version,omitzero"`
	// Heads changes when the knowledge, the erasure log or the revocation log of one of the site's apps does.
	Heads string `json:"heads,omitzero"`
	// Unconfirmed means that the called node may be missing changes, so the caller should try another.
	Unconfirmed bool `json:"unconfirmed,omitzero"`
}

// SiteDirectory returns the part of the directory for the site of the calling node.
var SiteDirectory = define[SiteDirectoryArgs, SiteView]("sites.directory")

// SiteChangeArgs are a change of the directory from a site node.
type SiteChangeArgs struct {
	ID, User string
	// Stamp is the last deletion of the change's app that the site knows, or 0.
	Stamp  uint64
	Change json.RawMessage `arg:"json"` // see directory.Encode
}

// SiteChangeResult is the outcome of SiteChange.
type SiteChangeResult struct {
	// Repeated means that a different change was already made with the same ID.
	Repeated bool `json:"repeated,omitzero"`
}

// SiteChange submits a change for a site node, which has no access to the directory's group. It
// returns once the called node has applied the change.
var SiteChange = define[SiteChangeArgs, SiteChangeResult]("sites.change")

package directory

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
)

// snapshot is the JSON form of a State. Init holds the current entries. The fields after it need
// format 2 or later.
type snapshot struct {
	V       int    `json:"v"`
	Version uint64 `json:"version"`
	Init
	Placement uint64    `json:"placement,omitzero"`
	Paused    bool      `json:"paused,omitzero"`
	Earlier   []Earlier `json:"earlier,omitempty"`
	Root      Replicas  `json:"root,omitzero"` // since format 3
	// Turns are the superseded exceptions. Group 0 marks a deletion.
	Turns []Exception `json:"turns,omitempty"`

	// Since directory format 4.
	Tokens  []Token    `json:"tokens,omitempty"`
	Revoked []string   `json:"revoked,omitempty"`
	Gossip  GossipKeys `json:"gossip,omitzero"`

	Expelled []Expelled `json:"expelled,omitempty"` // since format 6

	Level Level `json:"level,omitzero"` // since format 7

	// Since directory format 8.
	Deletions []Deletion `json:"deletions,omitempty"`
	Released  uint64     `json:"released,omitzero"`
	Sites     []Site     `json:"sites,omitempty"`

	Secret SecretState `json:"secret,omitzero"`

	Homes map[string]appHomes `json:"homes,omitempty"`

	Suspensions map[string]appSuspensions `json:"suspensions,omitempty"` // since feature level 4

	Recoveries map[uint32]uint64 `json:"recoveries,omitempty"` // since feature level 5

	// Since feature level 6.
	Closures []Closure `json:"closures,omitempty"`
	Spread   bool      `json:"spread,omitzero"`

	Lenders   map[string]Lenders `json:"lenders,omitempty"`  // since feature level 7
	Rehearsal bool               `json:"rehearsal,omitzero"` // since feature level 7
}

// Snapshot returns s as a versioned JSON document for Restore. Equal states
// have equal snapshots. It holds the secrets of keys.
func (s *State) Snapshot() ([]byte, error) {
	d := snapshot{V: s.format(), Version: s.version, Init: Init{Groups: s.Groups()}, Placement: s.placement, Paused: s.paused, Root: s.directoryReplicas, Tokens: s.Tokens(), Revoked: s.Revoked(), Gossip: s.gossip, Level: s.level, Secret: s.secret}
	d.Deletions, d.Released, d.Sites = s.deletions, s.released, s.Sites()
	d.Homes, d.Suspensions, d.Recoveries = s.homes, s.suspensions, s.recoveries
	d.Closures, d.Spread, d.Lenders = s.Closures(), s.spread, s.lenders
	d.Rehearsal = s.rehearsal
	for _, name := range slices.Sorted(maps.Keys(s.apps)) {
		d.Apps = append(d.Apps, s.apps[name])
	}
	for _, id := range slices.Sorted(maps.Keys(s.nodes)) {
		d.Nodes = append(d.Nodes, s.nodes[id])
	}
	for _, app := range slices.Sorted(maps.Keys(s.earlier)) {
		d.Earlier = append(d.Earlier, s.earlier[app]...)
	}
	for _, app := range slices.Sorted(maps.Keys(s.revocations)) {
		d.Expelled = append(d.Expelled, s.revocations[app]...)
	}
	for at, versions := range s.exceptions {
		for i, t := range versions {
			e := Exception{at.app, at.room, t.group, t.from}
			if i == len(versions)-1 && t.group != 0 {
				d.Exceptions = append(d.Exceptions, e)
			} else {
				d.Turns = append(d.Turns, e)
			}
		}
	}
	for _, list := range [][]Exception{d.Exceptions, d.Turns} {
		slices.SortFunc(list, func(a, b Exception) int {
			return cmp.Or(cmp.Compare(a.App, b.App), cmp.Compare(a.Room, b.Room), cmp.Compare(a.From, b.From))
		})
	}
	return json.Marshal(d)
}

// format returns the oldest format that can hold s.
func (s *State) format() int {
	if s.level >= LevelLifecycle || slices.ContainsFunc(s.Apps(), App.needsFormat8) {
		return 8
	}
	if s.level > 0 || slices.ContainsFunc(s.Apps(), App.needsFormat7) {
		return 7
	}
	if slices.ContainsFunc(s.Apps(), App.needsFormat6) || len(s.revocations) > 0 || slices.ContainsFunc(s.Tokens(), func(t Token) bool { return t.Many }) {
		return 6
	}
	rules := rulesOf(sortedValues(s.apps))
	for _, list := range s.earlier {
		for _, e := range list {
			rules = append(rules, e.Rules)
		}
	}
	if slices.ContainsFunc(sortedValues(s.apps), App.needsFormat5) || usesTransit(rules...) {
		return 5
	}
	if len(s.tokens)+len(s.revoked) > 0 || s.gossip.Version > 0 || slices.ContainsFunc(s.Nodes(), Node.needsFormat4) {
		return 4
	}
	if usesClasses(s.Groups(), rules...) || len(s.directoryReplicas.Voters) > 0 {
		return 3
	}
	if s.placement > 0 || s.paused {
		return 2
	}
	for _, g := range s.groups {
		if len(g.Now.Voters) > 0 {
			return 2
		}
	}
	return 1
}

// Restore returns the State of a snapshot. The error is a *Refusal, newer_format
// if a later release made the snapshot.
func Restore(b []byte, rank Rank) (*State, error) {
	var d snapshot
	if r := decode(b, &d); r != nil {
		return nil, r
	}
	s := New(rank)
	if r := s.fill(d.Init); r != nil {
		return nil, r
	}
	s.version, s.placement, s.paused, s.directoryReplicas = d.Version, d.Placement, d.Paused, d.Root
	s.gossip, s.level, s.secret, s.spread = d.Gossip, d.Level, d.Secret, d.Spread
	s.deletions, s.released, s.recoveries = cloneOrNil(d.Deletions), d.Released, d.Recoveries
	s.rehearsal = d.Rehearsal
	if s.level > MaxLevel {
		return nil, newerLevel(s.level)
	}
	for app, homes := range d.Homes {
		s.setAppHomes(app, homes)
	}
	for app, users := range d.Suspensions {
		s.setSuspensions(app, users)
	}
	for _, c := range d.Closures {
		s.setClosure(c.Region, c)
	}
	for _, l := range d.Lenders {
		s.storeLenders(l)
	}
	for _, site := range d.Sites {
		s.loadSite(site)
	}
	for _, t := range d.Tokens {
		s.tokens[t.ID] = t
	}
	for _, id := range d.Revoked {
		s.revoked[id] = true
	}
	for _, e := range d.Earlier {
		s.earlier[e.App] = append(s.earlier[e.App], e)
	}
	for _, e := range d.Expelled {
		s.revocations[e.App] = append(s.revocations[e.App], e)
	}
	for _, e := range d.Turns {
		at := roomKey{e.App, e.Room}
		s.exceptions[at] = append(s.exceptions[at], exceptionVersion{e.From, e.Group})
		slices.SortFunc(s.exceptions[at], func(a, b exceptionVersion) int { return cmp.Compare(a.from, b.from) })
	}
	s.index()
	if r := s.check(); r != nil {
		return nil, r
	}
	if d.V != s.format() {
		return nil, refuse(CodeBadRequest, "a snapshot that requires format %d is marked as format %d", s.format(), d.V)
	}
	return s, nil
}

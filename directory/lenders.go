package directory

import (
	"maps"
	"slices"
)

// maxLenderChoices limits the regions whose lenders an operator has chosen.
const maxLenderChoices = 1024

// Lenders is an operator's choice of the regions that may store the other replicas of a region's groups:
// borrowed voters and learners. It needs feature level 7.
type Lenders struct {
	Region string `json:"region"`
	// From is sorted. If it is empty, all replicas stay in Region.
	From []string `json:"from,omitempty"`
	// At is the time of the choice, in Unix milliseconds. A change without it and From removes the choice.
	At int64 `json:"at,omitzero"`
}

// Lenders returns the choice for a region. ok is false if the cluster chooses.
func (s *State) Lenders(region string) (l Lenders, ok bool) {
	l, ok = s.lenders[region]
	return l, ok
}

// setLenders refuses sites only here: a chosen region can leave the cluster, and its name be used again.
func (s *State) setLenders(l Lenders) *Refusal {
	if s.level < LevelRelease07 {
		return refuse(CodeBadRequest, "choosing lenders needs feature level %d", LevelRelease07)
	}
	if l.At == 0 && len(l.From) == 0 {
		s.storeLenders(l)
		return nil
	}
	for _, region := range append([]string{l.Region}, l.From...) {
		if _, known := s.regions[region]; !known || region == GlobalRegion {
			return refuse(CodeNotFound, "region %.140q not found", region)
		}
		if s.IsSite(region) {
			return refuse(CodeBadRequest, "%q is a site, and sites neither lend nor borrow", region)
		}
	}
	s.storeLenders(l)
	return nil
}

// storeLenders stores or removes a choice. Empty lists and maps become nil, as they are after a snapshot.
func (s *State) storeLenders(l Lenders) {
	all := map[string]Lenders{}
	maps.Copy(all, s.lenders)
	l.From = cloneOrNil(l.From)
	all[l.Region] = l
	if l.At == 0 && len(l.From) == 0 {
		delete(all, l.Region)
	}
	if len(all) == 0 {
		all = nil
	}
	s.lenders = all
}

func (s *State) checkLenders() *Refusal {
	switch n := len(s.lenders); {
	case n > 0 && s.level < LevelRelease07:
		return refuse(CodeBadRequest, "chosen lenders need feature level %d", LevelRelease07)
	case n > maxLenderChoices:
		return refuse(CodeTooMany, "too many entries: %d regions have chosen lenders; the limit is %d", n,
			maxLenderChoices)
	}
	for _, l := range sortedValues(s.lenders) {
		if slices.Contains(l.From, l.Region) {
			return refuse(CodeBadRequest, "region %q cannot be its own lender", l.Region)
		}
		if r := first(checkRegion(l.Region), checkClass("the choice of lenders", Class{Allow: l.From})); r != nil {
			return r
		}
	}
	return nil
}

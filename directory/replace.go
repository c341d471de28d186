package directory

import (
	"crypto/sha256"
	"fmt"
)

// AppReplacement adds or replaces an app, unless it has changed since the caller read it. Since
// directory format 8.
type AppReplacement struct {
	// From feature level 4, an App without homes and rules keeps those of the replaced one.
	App App
	// Was is the Digest of the app that is replaced, or empty if there must be none.
	Was string
}

// Digest returns a hash of all fields of the app, or "" for the zero App.
func (a App) Digest() string {
	if a.Name == "" {
		return ""
	}
	return fmt.Sprintf("%.16x", sha256.Sum256(Encode(Change{PutApp: a})))
}

func (s *State) replaceUnchangedApp(r AppReplacement) *Refusal {
	if s.apps[r.App.Name].Digest() != r.Was {
		return refuse(CodeConflict, "app %q was changed concurrently: try again", r.App.Name)
	}
	if was := s.apps[r.App.Name]; s.level >= LevelDerivedLists && len(r.App.Homes)+len(r.App.Rules) == 0 {
		r.App.Homes, r.App.Rules = was.Homes, was.Rules
	}
	s.addOrReplaceApp(r.App)
	return nil
}

// Restoring reports whether a restore of the app has begun and not ended; see Settings.Restoring.
func (s *State) Restoring(app string) bool { return s.apps[app].Restoring != "" }

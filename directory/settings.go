package directory

import (
	"maps"
	"reflect"
	"slices"
)

// Settings are what an app wants of its people. Since format 6.
type Settings struct {
	// EditS and RecallS are for how many seconds people may edit and take back what they have
	// said. 0 = for ever, and as long as everywhere.
	EditS   uint32 `json:"edit_s,omitzero"`
	RecallS uint32 `json:"recall_s,omitzero"`
	// Guests: who has no token may come in, with the rights of an outsider.
	Guests bool `json:"guests,omitzero"`
	// KeepS is for how many seconds what is said is kept, unless its room says otherwise; 0 =
	// for ever.
	KeepS uint32 `json:"keep_s,omitzero"`
	// KeepMessages is how many of the last messages of a room are kept, unless that says otherwise;
	// 0 = all.
	KeepMessages uint32 `json:"keep_messages,omitzero"`
	// Devices says how many devices of a user may be connected: "" = any, or one of those below.
	Devices string `json:"devices,omitzero"`
	// Sealed: nodes without a content key of the app take nothing that is said in it.
	Sealed bool `json:"sealed,omitzero"`
	// Origins are the web pages that may come in as the app's, with commas between them; "" = all.
	Origins string `json:"origins,omitzero"`
	// Quota is what the operators of the mesh let it use.
	Quota Quota `json:"quota,omitzero"`
	// ChatPage makes every node serve the chat page for the app. Since format 7.
	ChatPage bool `json:"chat_page,omitzero"`
	// ReservedRooms lists the rooms that only the app's backend may create and delete: IDs, or
	// prefixes followed by *, separated by commas. Since format 7.
	ReservedRooms string `json:"reserved_rooms,omitzero"`
	// StoreVersion changes after each write to the app's store, which makes nodes update
	// their copies; "" = the app has never stored a value. Since format 7.
	StoreVersion string `json:"store_version,omitzero"`
	// StreamUnchecked lets readers see a streamed message grow although the app has a
	// before_send hook, which checks only the final text. Since format 7.
	StreamUnchecked bool `json:"stream_unchecked,omitzero"`
	// UserSearch says who may list and search the app's users: SearchByUsers, SearchByBackend,
	// or "" for the former in an open app and the latter in any other. Since format 7.
	UserSearch string `json:"user_search,omitzero"`
	// LockProfiles keeps users from changing their own profiles. Since format 7.
	LockProfiles bool `json:"lock_profiles,omitzero"`
	// IgnoreProfileClaims keeps the name and picture claims of tokens out of profiles. Since format 7.
	IgnoreProfileClaims bool `json:"ignore_profile_claims,omitzero"`
}

// Quota bounds what an app uses of the whole mesh; 0 = nothing does.
type Quota struct {
	Connections uint64 `json:"connections,omitzero"`
	Sends       uint64 `json:"sends,omitzero"`  // per second
	Egress      uint64 `json:"egress,omitzero"` // bytes to clients per second
	Stored      uint64 `json:"stored,omitzero"` // events in rooms
	Files       uint64 `json:"files,omitzero"`  // bytes of files
	FileSize    uint64 `json:"file_size,omitzero"`
	Tokens      uint64 `json:"tokens,omitzero"` // model tokens per UTC day; since format 7
	// The use of functions per UTC day; since format 7.
	FunctionCalls  uint64 `json:"function_calls,omitzero"`
	FunctionSteps  uint64 `json:"function_steps,omitzero"`
	FunctionMemory uint64 `json:"function_memory,omitzero"` // MiB-seconds
}

// What Devices may be.
const (
	OneOfAKind = "kind" // one phone, one browser …
	OneDevice  = "one"
)

// The values of Settings.UserSearch.
const (
	SearchByUsers   = "users"
	SearchByBackend = "backend"
)

// UsersMaySearch reports whether the app's users may list and search each other.
func (a App) UsersMaySearch() bool {
	return a.UserSearch == SearchByUsers || a.UserSearch == "" && a.Open
}

// AppSettings are those of one app, as somebody wants them who knows them as Was. What is the same
// there stays as it is: others may have changed that since.
type AppSettings struct {
	App string `json:"app"`
	Settings
	Was Settings `json:"was,omitzero"`
}

// AppKey is a key of one app.
type AppKey struct {
	App string `json:"app"`
	Key Key    `json:"key"` // with its id only to delete
}

// maxScopes bounds the scopes of a key.
const maxScopes = 16

// settled reports whether a says what formats before 6 have no words for.
func (a App) settled() bool {
	return a.Settings != Settings{} || len(a.Hooks) > 0 || slices.ContainsFunc(a.Keys, func(k Key) bool { return len(k.Scopes) > 0 })
}

// ofPeople returns the change that a document says, if it is one of who an app's people are, and
// what they may do.
func (d *document) ofPeople() (c Change) {
	switch d.Op {
	case opIssuerPut:
		c.PutIssuer = d.Issuer
	case opIssuerDelete:
		c.DeleteIssuer = d.Issuer
	case opAppSet:
		c.SetApp = d.Settings
	case opKeyPut:
		c.PutKey = d.Key
	case opKeyDelete:
		c.DeleteKey = d.Key
	case opHookPut:
		c.PutHook = d.Hook
	case opUserExpel:
		c.Expel = d.Expelled
	}
	return c
}

func (s *State) changePeople(c Change) *Refusal {
	switch c.op() {
	case opIssuerPut:
		return s.putIssuer(c.PutIssuer)
	case opIssuerDelete:
		return s.deleteIssuer(c.DeleteIssuer)
	case opAppSet:
		return s.setApp(c.SetApp)
	case opKeyPut:
		return s.putKey(c.PutKey)
	case opHookPut:
		return s.putHook(c.PutHook)
	}
	return s.deleteKey(c.DeleteKey)
}

func (s *State) setApp(p AppSettings) *Refusal {
	a, ok := s.apps[p.App]
	if !ok {
		return refuse(CodeNotFound, "app %q not found", p.App)
	}
	merge(reflect.ValueOf(&a.Settings).Elem(), reflect.ValueOf(p.Settings), reflect.ValueOf(p.Was))
	s.replaceApp(a)
	return nil
}

// merge gives a struct the fields in which another one differs from what it was.
func merge(to, next, was reflect.Value) {
	for i := range to.NumField() {
		if to.Field(i).Kind() == reflect.Struct {
			merge(to.Field(i), next.Field(i), was.Field(i))
		} else if !next.Field(i).Equal(was.Field(i)) {
			to.Field(i).Set(next.Field(i))
		}
	}
}

func (s *State) putKey(p AppKey) *Refusal {
	a, ok := s.apps[p.App]
	if !ok {
		return refuse(CodeNotFound, "app %q not found", p.App)
	}
	a.Keys = append(slices.Clone(a.Keys), p.Key)
	s.replaceApp(a)
	return nil
}

func (s *State) deleteKey(p AppKey) *Refusal {
	a := s.apps[p.App]
	i := slices.IndexFunc(a.Keys, func(k Key) bool { return k.ID == p.Key.ID })
	switch {
	case i < 0 || len(p.Key.Secret)+len(p.Key.Scopes) > 0:
		return refuse(CodeNotFound, "key %q not found in app %q", p.Key.ID, p.App)
	}
	a.Keys = slices.Delete(slices.Clone(a.Keys), i, i+1)
	if p.App == SystemApp && !slices.ContainsFunc(a.Keys, func(k Key) bool { return len(k.Scopes) == 0 }) {
		return refuse(CodeConflict, "cannot remove key %q: it is the last key of app %q with all scopes, and operators need one to manage the cluster", p.Key.ID, p.App)
	}
	s.replaceApp(a)
	return nil
}

// replaceApp changes nothing about where rooms are, so it makes no placement.
func (s *State) replaceApp(a App) {
	s.apps = maps.Clone(s.apps)
	s.putApp(a)
}

func checkSettings(a App) *Refusal {
	if !slices.Contains([]string{"", OneOfAKind, OneDevice}, a.Devices) {
		return refuse(CodeBadRequest, "app %q has the invalid devices value %q: must be any, kind or one", a.Name, a.Devices)
	}
	if !slices.Contains([]string{"", SearchByUsers, SearchByBackend}, a.UserSearch) {
		return refuse(CodeBadRequest, "app %q has the invalid user_search value %q: must be auto, users or backend", a.Name, a.UserSearch)
	}
	if a.Name == SystemApp && a.Quota != (Quota{}) {
		return refuse(CodeBadRequest, "the system app %q cannot have a quota: its users are the cluster's operators", a.Name)
	}
	if a.Name == SystemApp && a.Guests {
		return refuse(CodeBadRequest, "the system app %q cannot allow guests: its users are the cluster's operators", a.Name)
	}
	if r := first(checkOrigins(a), checkReservedRooms(a)); r != nil {
		return r
	}
	for _, k := range a.Keys {
		if len(k.Scopes) > maxScopes {
			return refuse(CodeTooMany, "key %q has %d scopes, the limit is %d", k.ID, len(k.Scopes), maxScopes)
		}
		for _, scope := range k.Scopes {
			if r := checkName("scope", scope, nameBytes); r != nil {
				return r
			}
		}
	}
	return nil
}

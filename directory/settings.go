package directory

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
)

// Settings are the options and limits of an app. Since directory format 6.
type Settings struct {
	// EditS and RecallS are how many seconds users have to edit and to delete their own messages.
	// An EditS of 0 means no limit. A RecallS of 0 means the server's default, and math.MaxUint32
	// no limit.
	EditS   uint32 `json:"edit_s,omitzero"`
	RecallS uint32 `json:"recall_s,omitzero"`
	// Guests lets clients connect without a token, with the permissions of a non-member.
	Guests bool `json:"guests,omitzero"`
	// KeepS is the retention time of messages in seconds, unless a room overrides it; 0 = forever.
	KeepS uint32 `json:"keep_s,omitzero"`
	// KeepMessages is how many of its newest messages a room keeps, unless it overrides this; 0 =
	// all.
	KeepMessages uint32 `json:"keep_messages,omitzero"`
	// Devices limits a user's concurrent devices: OneOfAKind, OneDevice, or "" for no limit.
	Devices string `json:"devices,omitzero"`
	// Sealed requires encryption at rest: a node without a content key for the app refuses its
	// messages.
	Sealed bool `json:"sealed,omitzero"`
	// Unsealed records that an operator has turned Sealed off. Without it, nodes set Sealed as soon as they
	// have an active content key for the app. It needs feature level 8.
	Unsealed bool `json:"unsealed,omitzero"`
	// Confining makes the cluster move the rooms that break a residency rule, until none is left. Each change
	// of rules that leaves such rooms sets a new value. It needs feature level 8.
	Confining string `json:"confining,omitzero"`
	// Origins lists the web origins from which browsers may connect, separated by commas; "" = all.
	Origins string `json:"origins,omitzero"`
	// Quota holds the resource limits that the cluster's operators have set for the app.
	Quota Quota `json:"quota,omitzero"`
	// ChatPage makes every node serve the chat page for the app. Since directory format 7.
	ChatPage bool `json:"chat_page,omitzero"`
	// ReservedRooms lists the rooms that only the app's backend may create and delete: IDs, or
	// prefixes followed by *, separated by commas. Since directory format 7.
	ReservedRooms string `json:"reserved_rooms,omitzero"`
	// StoreVersion changes after each write to the app's store, which makes nodes update
	// their copies; "" = the app has never stored a value. Since directory format 7.
	StoreVersion string `json:"store_version,omitzero"`
	// BeforeSendFunctions names the functions that export beforeSend, separated by commas, for the nodes
	// that cannot download the app's store. Nodes set it, and it needs feature level 5.
	BeforeSendFunctions string `json:"before_send_functions,omitzero"`
	// StreamUnchecked lets readers see a streamed message grow although the app has a
	// before_send hook, which checks only the final text. Since directory format 7.
	StreamUnchecked bool `json:"stream_unchecked,omitzero"`
	// UserSearch says who may list and search the app's users; see [State.UserSearch]. Since directory format 7.
	UserSearch string `json:"user_search,omitzero"`
	// LockProfiles keeps users from changing their own profiles. Since directory format 7.
	LockProfiles bool `json:"lock_profiles,omitzero"`
	// IgnoreProfileClaims keeps the name and picture claims of tokens out of profiles, and disregards the
	// home claims of issuers. Since directory format 7.
	IgnoreProfileClaims bool `json:"ignore_profile_claims,omitzero"`
	// Restoring names the backup of an unfinished restore. Meanwhile the app's bots, functions,
	// scheduled messages and retention wait. Since directory format 8.
	Restoring string `json:"restoring,omitzero"`
	// LinkPreviews lets nodes fetch the pages that messages link to. It needs feature level 4.
	LinkPreviews bool `json:"link_previews,omitzero"`
	// Calls lets users make voice and video calls. It needs feature level 4.
	Calls bool `json:"calls,omitzero"`
	// TURNURLs names an external relay for calls, separated by commas. It needs feature level 4.
	TURNURLs string `json:"turn_urls,omitzero"`
	// Locality moves inboxes and rooms to the regions where their users connect. It needs feature level 5.
	Locality bool `json:"locality,omitzero"`
	// AnyRegion lets Locality use all regions, and not only the app's home regions. It needs feature level 5.
	AnyRegion bool `json:"any_region,omitzero"`
	// DefaultRooms lists the public channels that newcomers join, separated by commas. It needs feature level 5.
	DefaultRooms string `json:"default_rooms,omitzero"`
	// UserInvites lets signed-in devices invite new users. It needs feature level 5.
	UserInvites bool `json:"user_invites,omitzero"`
	// TeamDomain is a host whose bare address leads to the chat page. It is also the contact for Web Push,
	// which nodes then set up at its first use. It needs feature level 5.
	TeamDomain string `json:"team_domain,omitzero"`
	// RevocationLog makes nodes mirror the app's log of revocations. KeptSignIns makes them look up device
	// secrets that another cluster has issued. Nodes set both, no change clears them, and they need feature level 5.
	RevocationLog bool `json:"revocation_log,omitzero"`
	KeptSignIns   bool `json:"kept_sign_ins,omitzero"`
	// E2EE lets users create end-to-end encrypted rooms. E2EEUsed says that the app may have such rooms:
	// E2EE sets it, and no change clears it. Both need feature level 5.
	E2EE     bool `json:"e2ee,omitzero"`
	E2EEUsed bool `json:"e2ee_used,omitzero"`
	// GuestSearch says which rooms a guest's search covers: GuestSearchNamed, GuestSearchAll, or "" for
	// the former. It needs feature level 7.
	GuestSearch string `json:"guest_search,omitzero"`
	// NoEarlyDelivery keeps messages from their readers until they are committed. It needs feature level 8,
	// so nodes make no early copies below that level.
	NoEarlyDelivery bool `json:"no_early_delivery,omitzero"`
}

// Quota limits an app's use of resources across the cluster. A zero field means no limit.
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

	// The limits of one user, or of the guests at one address, where 0 means the default. All but
	// UserStreams are per UTC day. Since format 8.
	UserStreams         uint64 `json:"user_streams,omitzero"`
	UserUploadBytes     uint64 `json:"user_upload_bytes,omitzero"`
	UserTokens          uint64 `json:"user_tokens,omitzero"`
	UserFunctionSeconds uint64 `json:"user_function_seconds,omitzero"`
	UserSearches        uint64 `json:"user_searches,omitzero"`
	UserInvitations     uint64 `json:"user_invitations,omitzero"`

	// The remaining fields need feature level 5. In all but CallBytes, 0 means the default.

	// CallBytes is the media that nodes relay per UTC day, and UserCallBytes what one user sends of it.
	CallBytes     uint64 `json:"call_bytes,omitzero"`
	UserCallBytes uint64 `json:"user_call_bytes,omitzero"`
	// UserStoragePercent is the part of Stored and of Files that one user may hold.
	UserStoragePercent uint64 `json:"user_storage_percent,omitzero"`
	// Guests are refused once GuestConnectionsPercent of the app's connections are in use.
	GuestConnectionsPercent uint64 `json:"guest_connections_percent,omitzero"`
}

func (q Quota) needsLevel5() bool {
	return max(q.CallBytes, q.UserCallBytes, q.UserStoragePercent, q.GuestConnectionsPercent) > 0
}

func (q Quota) hasUserLimits() bool {
	return max(q.UserStreams, q.UserUploadBytes, q.UserTokens, q.UserFunctionSeconds, q.UserSearches, q.UserInvitations) > 0
}

// The values of Settings.Devices.
const (
	OneOfAKind = "kind" // one device of each kind, such as one phone and one browser
	OneDevice  = "one"
)

// The values of Settings.GuestSearch.
const (
	GuestSearchNamed = "named" // only the rooms that the search names
	GuestSearchAll   = "all"   // also every open or live room, whose IDs the hits then reveal
)

// EffectiveGuestSearch returns GuestSearch, or its default.
func (s Settings) EffectiveGuestSearch() string { return cmp.Or(s.GuestSearch, GuestSearchNamed) }

// AppSettings is an update to an app's settings. Was holds the settings that the caller last read.
// Only the fields in which Settings differs from Was are written, so concurrent changes to other
// fields are preserved.
type AppSettings struct {
	App string `json:"app"`
	Settings
	Was Settings `json:"was,omitzero"`
}

// AppKey is a key of one app.
type AppKey struct {
	App string `json:"app"`
	Key Key    `json:"key"` // for DeleteKey, set only ID
	// Leaked makes DeleteKey mark the key, and the deleted keys with its ID, as leaked. Since
	// directory format 8.
	Leaked bool `json:"leaked,omitzero"`
}

// maxScopes bounds the scopes of a key.
const maxScopes = 16

// needsFormat6 reports whether a has a field that older formats lack.
func (a App) needsFormat6() bool {
	return a.Settings != Settings{} || len(a.Hooks) > 0 || slices.ContainsFunc(a.Keys, func(k Key) bool { return len(k.Scopes) > 0 })
}

// appChange returns the Change of a document about an app's issuers, settings, keys, hooks or
// revocations.
func (d *document) appChange() (c Change) {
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

func (s *State) changeApp(c Change) *Refusal {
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
	s.addOrReplaceApp(a)
	return nil
}

// merge copies into the struct to the fields in which next differs from was.
func merge(to, next, was reflect.Value) {
	for i := range to.NumField() {
		if to.Field(i).Kind() == reflect.Struct {
			merge(to.Field(i), next.Field(i), was.Field(i))
		} else if !next.Field(i).Equal(was.Field(i)) {
			to.Field(i).Set(next.Field(i))
		}
	}
}

// replaceApp stores an app whose placement rules are unchanged, so it starts no placement version.
func (s *State) replaceApp(a App) {
	s.apps = maps.Clone(s.apps)
	s.putApp(a)
}

func checkSettings(a App) *Refusal {
	if !slices.Contains([]string{"", OneOfAKind, OneDevice}, a.Devices) {
		return refuse(CodeBadRequest, "app %q has the invalid devices value %q: must be any, kind or one", a.Name, a.Devices)
	}
	if !slices.Contains([]string{"", SearchByUsers, SearchByBackend, SearchByUsersAlways}, a.UserSearch) {
		return refuse(CodeBadRequest, "app %q has the invalid user_search value %q: must be auto, users or backend", a.Name, a.UserSearch)
	}
	if !slices.Contains([]string{"", GuestSearchNamed, GuestSearchAll}, a.GuestSearch) {
		return refuse(CodeBadRequest, "app %q has the invalid guest_search value %q: must be named or all",
			a.Name, a.GuestSearch)
	}
	if a.Name == SystemApp && a.Quota != (Quota{}) {
		return refuse(CodeBadRequest, "the system app %q cannot have a quota: its users are the cluster's operators", a.Name)
	}
	if a.Name == SystemApp && a.Guests {
		return refuse(CodeBadRequest, "the system app %q cannot allow guests: its users are the cluster's operators", a.Name)
	}
	if a.Name == SystemApp && a.Locality {
		return refuse(CodeBadRequest, "the rooms of the system app %q cannot be moved", a.Name)
	}
	if r := first(checkOrigins(a), checkReservedRooms(a), checkKeyHistory(a)); r != nil {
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

package tenant

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/text/unicode/norm"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// anyDevices is the public name of the device limit that the directory stores as "".
const anyDevices = "any"

// showApps handles admin.ShowApps.
func (s *Service) showApps(_ context.Context, _ relay.Peer, a admin.ShowAppsArgs) ([]admin.AppInfo, error) {
	infos := []admin.AppInfo{}
	for _, app := range s.cfg.Cluster.State().Apps() {
		if app.Name > a.After && (a.App == "" || app.Name == a.App) {
			infos = append(infos, s.appInfo(app))
		}
	}
	if a.App != "" && a.After == "" && len(infos) == 0 {
		return nil, cluster.NoApp(a.App)
	}
	return query.Fit(infos), nil
}

func (s *Service) appInfo(a directory.App) admin.AppInfo {
	return admin.AppInfo{
		App: a.Name, Open: a.Open, Homes: a.Homes, EditS: cluster.Window(a, room.Edit), RecallS: cluster.Window(a, room.Recall),
		Guests: a.Guests, KeepS: a.KeepS, KeepMessages: a.KeepMessages, Devices: cmp.Or(a.Devices, anyDevices),
		Sealed: a.Sealed, Origins: a.Origins, ChatPage: a.ChatPage, ReservedRooms: a.ReservedRooms, StreamUnchecked: a.StreamUnchecked, Quota: a.Quota,
		UserSearch: s.cfg.Cluster.State().UserSearch(a), LockProfiles: a.LockProfiles, IgnoreProfileClaims: a.IgnoreProfileClaims, Restoring: a.Restoring,
		LinkPreviews: a.LinkPreviews, Calls: a.Calls, TURNURLs: a.TURNURLs, Locality: a.Locality, AnyRegion: a.AnyRegion,
		DefaultRooms: a.DefaultRooms, UserInvites: a.UserInvites, E2EE: a.E2EE, GuestSearch: a.EffectiveGuestSearch(),
		NoEarlyDelivery: a.NoEarlyDelivery,
	}
}

// setApp handles admin.SetApp.
func (s *Service) setApp(ctx context.Context, p relay.Peer, a admin.SetAppArgs) ([]admin.AppInfo, error) {
	if i := slices.IndexFunc(a.Settings, operatorOnly); i >= 0 && !p.Operator {
		return nil, wire.Errorf(wire.CodeForbidden, "only operators may set %q, not the app's backend", a.Settings[i])
	}
	app, err := s.app(a.App)
	if err != nil {
		return nil, err
	}
	settings := app.Settings
	var turnSecret *string
	for _, setting := range a.Settings {
		if secret, ok := strings.CutPrefix(setting, "turn_secret="); ok {
			turnSecret = &secret
		} else if err := applySetting(&settings, setting); err != nil {
			return nil, err
		}
	}
	settings.GuestSearch = s.guestSearchToStore(ctx, app.Settings, settings)
	settings.UserSearch = s.userSearchToStore(ctx, a.Settings, settings)
	if err := s.checkReserved(ctx, app.ReservedRooms, settings.ReservedRooms); err != nil {
		return nil, err
	}
	if slices.Contains(a.Settings, "sealed=no") || settings.Sealed { // also before the app's first key
		settings.Unsealed = !settings.Sealed && s.cfg.Directory.AwaitLevel(ctx, directory.LevelRelease08)
	}
	if settings.ChatPage && a.App == directory.SystemApp {
		return nil, wire.Errorf(wire.CodeBadRequest, "the system app %q cannot have a chat page", a.App)
	}
	if settings.TURNURLs != app.TURNURLs {
		if err := s.cfg.SetTURN(ctx, a.App, settings.TURNURLs, nil); err != nil {
			return nil, err
		}
	}
	if settings != app.Settings { // they are equal when a request is repeated
		change := directory.Change{SetApp: directory.AppSettings{App: a.App, Settings: settings, Was: app.Settings}}
		if err := s.cfg.Directory.Change(ctx, a.ID, query.CallerName(p), change); err != nil {
			return nil, err
		}
	}
	if turnSecret != nil { // last, so that a refused change keeps the old server's secret
		if err := s.cfg.SetTURN(ctx, a.App, settings.TURNURLs, turnSecret); err != nil {
			return nil, err
		}
	}
	return s.showApps(ctx, p, admin.ShowAppsArgs{App: a.App})
}

// operatorOnly reports whether a NAME=VALUE setting is a quota, the encryption
// requirement, the chat page or the placement, which an app cannot set for itself.
func operatorOnly(setting string) bool {
	name, _, _ := strings.Cut(setting, "=")
	return slices.Contains([]string{"sealed", "chat_page", "team_domain", "locality", "any_region"}, name) || admin.QuotaField(new(directory.Quota), name) != nil
}

// hostPattern matches a host name, an IP address, or nothing.
var hostPattern = regexp.MustCompile(`^[\w.:-]{0,253}$`)

// minPercent has the lowest value of each quota that is a percentage. Nodes track only the few users who
// store the most, so they could not enforce a smaller share of storage.
var minPercent = map[string]uint64{admin.QuotaUserStoragePercent: 10, admin.QuotaGuestConnectionsPercent: 1}

// applySetting applies one NAME=VALUE setting.
func applySetting(s *directory.Settings, setting string) error {
	name, value, _ := strings.Cut(setting, "=")
	if quota := admin.QuotaField(&s.Quota, name); quota != nil {
		limit, err := strconv.ParseUint(value, 10, 53)
		if err != nil {
			return wire.Errorf(wire.CodeBadRequest, "invalid %s quota %q: must be a whole number below 2^53", name, value)
		}
		if least, isPercent := minPercent[name]; isPercent && limit != 0 {
			if limit < least || limit > 100 {
				return wire.Errorf(wire.CodeBadRequest, "invalid %s %d: must be between %d and 100, or 0 for the default", name, limit, least)
			}
		}
		*quota = limit
		return nil
	}
	number, err := strconv.ParseUint(value, 10, 32)
	isNumber, isBool := err == nil, value == "yes" || value == "no"
	switch {
	case name == "edit" && isNumber:
		s.EditS = uint32(number)
	case name == "recall" && isNumber:
		s.RecallS = cmp.Or(uint32(number), cluster.NoTimeLimit) // a stored 0 means the default
	case name == "keep" && isNumber:
		s.KeepS = uint32(number)
	case name == "keep_messages" && isNumber:
		s.KeepMessages = uint32(number)
	case boolSetting(s, name) != nil && isBool:
		*boolSetting(s, name) = value == "yes"
	case name == "default_rooms":
		s.DefaultRooms, err = normalizeDefaultRooms(value)
		return err
	case name == "team_domain" && hostPattern.MatchString(value):
		s.TeamDomain = value
	case name == "turn_urls":
		s.TURNURLs = value
	case name == "user_search" && value == admin.UserSearchAuto:
		s.UserSearch = ""
	case name == "user_search" && value != directory.SearchByUsersAlways:
		s.UserSearch = value
	case name == "guest_search" && (value == directory.GuestSearchNamed || value == directory.GuestSearchAll):
		s.GuestSearch = value
	case name == "devices" && value == anyDevices:
		s.Devices = ""
	case name == "devices":
		s.Devices = value
	case name == "reserved_rooms":
		s.ReservedRooms = norm.NFC.String(strings.ReplaceAll(value, ", ", ",")) // room IDs are in this form
	case name == "origins":
		origins, err := normalizeOrigins(value)
		if err != nil {
			return err
		}
		s.Origins = origins
	default:
		return wire.Errorf(wire.CodeBadRequest, "invalid setting %q: must be edit=SECONDS, recall=SECONDS, keep=SECONDS, keep_messages=NUMBER, guests=yes|no, guest_search=named|all, sealed=yes|no, chat_page=yes|no, stream_unchecked=yes|no, lock_profiles=yes|no, ignore_profile_claims=yes|no, link_previews=yes|no, calls=yes|no, e2ee=yes|no, no_early_delivery=yes|no, locality=yes|no, any_region=yes|no, user_invites=yes|no, team_domain=HOST, default_rooms=ROOM,…, turn_urls=URL,…, turn_secret=SECRET, user_search=auto|users|backend, reserved_rooms=PATTERN,…, origins=ORIGIN,… or devices=any|kind|one", query.SettingName(setting))
	}
	return nil
}

// boolSetting returns the field of a setting whose value is yes or no, or nil.
func boolSetting(s *directory.Settings, name string) *bool {
	return map[string]*bool{
		"guests": &s.Guests, "sealed": &s.Sealed, "chat_page": &s.ChatPage, "stream_unchecked": &s.StreamUnchecked,
		"lock_profiles": &s.LockProfiles, "ignore_profile_claims": &s.IgnoreProfileClaims, "link_previews": &s.LinkPreviews,
		"calls": &s.Calls, "locality": &s.Locality, "any_region": &s.AnyRegion, "user_invites": &s.UserInvites, "e2ee": &s.E2EE,
		"no_early_delivery": &s.NoEarlyDelivery,
	}[name]
}

// maxDefaultRooms limits the rooms that a newcomer joins.
const maxDefaultRooms = 20

// normalizeDefaultRooms checks a list of room IDs. The rooms need not exist yet.
func normalizeDefaultRooms(list string) (string, error) {
	if list == "" {
		return "", nil
	}
	names := strings.Split(norm.NFC.String(list), ",")
	if len(names) > maxDefaultRooms {
		return "", wire.Errorf(wire.CodeTooMany, "default_rooms has %d rooms, the limit is %d", len(names), maxDefaultRooms)
	}
	for i, name := range names {
		names[i] = strings.TrimSpace(name)
		if (room.ID{App: "-", Room: names[i]}).Validate() != nil || len(room.Parties(names[i])) > 0 {
			return "", wire.Errorf(wire.CodeBadRequest, "invalid default room %.140q: must be the ID of a public channel", name)
		}
	}
	return strings.Join(names, ","), nil
}

package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

type app struct {
	Name  string   `tfsdk:"name"`
	Homes []string `tfsdk:"homes"`
	Open  *bool    `tfsdk:"open"`

	appSettings

	Quota map[string]int64 `tfsdk:"quota"`
}

// appSettings is the API's AppSettings. A request leaves its null fields unchanged.
type appSettings struct {
	EditS               *int64  `tfsdk:"edit_s" json:"editS,omitempty"`
	RecallS             *int64  `tfsdk:"recall_s" json:"recallS,omitempty"`
	KeepS               *int64  `tfsdk:"keep_s" json:"keepS,omitempty"`
	KeepMessages        *int64  `tfsdk:"keep_messages" json:"keepMessages,omitempty"`
	Guests              *bool   `tfsdk:"guests" json:"guests,omitempty"`
	GuestSearch         *string `tfsdk:"guest_search" json:"guestSearch,omitempty"`
	Devices             *string `tfsdk:"devices" json:"devices,omitempty"`
	Sealed              *bool   `tfsdk:"sealed" json:"sealed,omitempty"`
	Origins             *string `tfsdk:"origins" json:"origins,omitempty"`
	ReservedRooms       *string `tfsdk:"reserved_rooms" json:"reservedRooms,omitempty"`
	ChatPage            *bool   `tfsdk:"chat_page" json:"chatPage,omitempty"`
	StreamUnchecked     *bool   `tfsdk:"stream_unchecked" json:"streamUnchecked,omitempty"`
	UserSearch          *string `tfsdk:"user_search" json:"userSearch,omitempty"`
	LockProfiles        *bool   `tfsdk:"lock_profiles" json:"lockProfiles,omitempty"`
	IgnoreProfileClaims *bool   `tfsdk:"ignore_profile_claims" json:"ignoreProfileClaims,omitempty"`
	LinkPreviews        *bool   `tfsdk:"link_previews" json:"linkPreviews,omitempty"`
	E2EE                *bool   `tfsdk:"e2ee" json:"e2ee,omitempty"`
	NoEarlyDelivery     *bool   `tfsdk:"no_early_delivery" json:"noEarlyDelivery,omitempty"`
	Calls               *bool   `tfsdk:"calls" json:"calls,omitempty"`
	TURNURLs            *string `tfsdk:"turn_urls" json:"turnUrls,omitempty"`
	Locality            *bool   `tfsdk:"locality" json:"locality,omitempty"`
	DefaultRooms        *string `tfsdk:"default_rooms" json:"defaultRooms,omitempty"`
	UserInvites         *bool   `tfsdk:"user_invites" json:"userInvites,omitempty"`
}

// quotas are the fields of the API's Quota.
var quotas = []string{
	"connections", "sends", "egress", "stored", "files", "file_size", "tokens", "function_calls", "function_steps", "function_memory",
	"user_streams", "user_upload_bytes", "user_tokens", "user_function_seconds", "user_searches", "user_invitations",
	"call_bytes", "user_call_bytes", "user_storage_percent", "guest_connections_percent",
}

// maxQuota is the API's limit for a quota.
const maxQuota = 1<<53 - 1

func newApp() resource.Resource {
	return &kind[app]{
		name: "app", ids: []string{"name"},
		fixed: map[string]string{
			"homes": "Existing rooms do not move. Use a starling_rule to place new rooms.",
			"open":  "It can be set only when the app is created.",
		},
		kept: []string{"sealed", "no_early_delivery"},
		defaults: map[string]attr.Value{
			"open": off, "edit_s": zero, "recall_s": types.Int64Value(120), "keep_s": zero, "keep_messages": zero, "guests": off,
			"devices": types.StringValue("any"), "origins": empty, "reserved_rooms": empty, "chat_page": off,
			"stream_unchecked": off, "user_search": types.StringValue("auto"), "lock_profiles": off, "ignore_profile_claims": off,
			"link_previews": off, "calls": off, "e2ee": off, "turn_urls": empty, "locality": types.BoolValue(true), "default_rooms": empty, "user_invites": off,
			"guest_search": types.StringValue("named"),
		},
		schema: schema.Schema{
			MarkdownDescription: "An app: a tenant of the cluster with its own rooms and users. **Destroying it permanently deletes all its messages.** Use `prevent_destroy` to avoid accidents.",
			Attributes: map[string]schema.Attribute{
				"name":                  required("Unique in the cluster."),
				"homes":                 names("The home regions of the app's rooms. Defaults to all regions that have nodes, except sites; `locality` then also uses later regions. Cannot be changed."),
				"open":                  yes("Creates rooms automatically on the first message. Cannot be changed."),
				"edit_s":                number("How long after sending a user can edit a message, in seconds. 0 means unlimited."),
				"recall_s":              number("How long after sending a user can delete a message, in seconds. Defaults to 120. 0 means unlimited."),
				"keep_s":                number("The message retention period in seconds. 0 means unlimited."),
				"keep_messages":         number("The number of most recent messages to retain per room. 0 means all."),
				"guests":                yes("Allows clients without a token to connect."),
				"guest_search":          text("Which rooms a guest's search covers: only the `named` ones, or `all` open and live rooms."),
				"devices":               text("The device limit per user: `any`, one of each `kind`, or `one`."),
				"sealed":                yes("Requires encryption at rest: nodes without the app's content key reject its messages. The app's first active key turns it on, unless it is set to `false`. Removing the attribute keeps the stored value."),
				"origins":               text("The allowed web origins, separated by commas. Empty means all."),
				"reserved_rooms":        text("The rooms that only the backend can create and delete: IDs, or prefixes followed by `*`, separated by commas. Only patterns that start with `dm/` cover direct conversations."),
				"chat_page":             yes("Serves the chat page for the app on every node."),
				"stream_unchecked":      yes("Shows streamed messages as they grow, before a pre-send hook has checked them."),
				"user_search":           text("Who may list and search users: `users`, `backend`, or `auto`, which means `users` in a team chat and `backend` in any other app."),
				"lock_profiles":         yes("Prevents users from changing their own profiles."),
				"no_early_delivery":     yes("Shows messages only once they are committed. Removing the attribute keeps the stored value."),
				"ignore_profile_claims": yes("Does not copy the name and picture claims of tokens into profiles."),
				"link_previews":         yes("Lets nodes fetch the pages that messages link to, for previews."),
				"e2ee":                  yes("Lets users create end-to-end encrypted rooms. Experimental."),
				"calls":                 yes("Lets users make voice and video calls."),
				"turn_urls":             text("The URLs of an external TURN server for calls, separated by commas. Set its secret with `edge-node apps set`."),
				"locality":              yes("Moves inboxes and rooms to the regions where their users connect. It is on for new apps."),
				"default_rooms":         text("The public channels that newcomers join, separated by commas without spaces."),
				"user_invites":          yes("Lets users of the chat page invite colleagues."),
				"quota": schema.MapAttribute{
					Optional: true, ElementType: types.Int64Type,
					MarkdownDescription: "The app's resource limits: `connections`, `sends` per second, `egress` in bytes per second, `stored` events, `files` in bytes, `file_size`, and per day model `tokens`, `call_bytes`, `function_calls`, `function_steps` and `function_memory` in MiB-seconds. Omitted resources are unlimited, but a file is at most 5 GiB. `user_streams`, `user_upload_bytes`, `user_tokens`, `user_function_seconds`, `user_searches`, `user_invitations`, `user_call_bytes`, `user_storage_percent` and `guest_connections_percent` replace the default limits of users and guests.",
				},
			},
		},
		create: createApp, read: readApp, remove: removeApp, check: checkApp, patch: true,
		update: func(ctx context.Context, m *mesh, is, _ *app) error { return updateApp(ctx, m, is) },
	}
}

func createApp(ctx context.Context, m *mesh, is *app) error {
	if err := m.call(ctx, "AppService/CreateApp", fields{"app": is.Name, "homes": is.Homes, "open": is.Open}, &struct{}{}); err != nil {
		return err
	}
	if err := updateApp(ctx, m, is); err != nil {
		return &unfinished{err}
	}
	return nil
}

func updateApp(ctx context.Context, m *mesh, is *app) error {
	quota := fields{}
	for name, most := range is.Quota {
		quota[name] = most
	}
	return m.call(ctx, "AppService/UpdateApp", fields{"app": is.Name, "quota": quota, "settings": is.appSettings}, &struct{}{})
}

func checkApp(_ context.Context, _ *mesh, is, _ *app) error {
	errs := []error{
		inRange("edit_s", is.EditS, 0, math.MaxUint32), inRange("recall_s", is.RecallS, 0, math.MaxUint32-1),
		inRange("keep_s", is.KeepS, 0, math.MaxUint32), inRange("keep_messages", is.KeepMessages, 0, math.MaxUint32),
		oneOf("devices", is.Devices, "any", "kind", "one"), oneOf("user_search", is.UserSearch, "auto", "users", "backend"),
		oneOf("guest_search", is.GuestSearch, "named", "all"),
	}
	for _, name := range slices.Sorted(maps.Keys(is.Quota)) {
		errs = append(errs, oneOf("quota", &name, quotas...), inRange("quota "+name, new(is.Quota[name]), 0, maxQuota))
	}
	for _, origin := range canonicalOrigins(valueOf(is.Origins)) {
		if !originForm.MatchString(origin) {
			errs = append(errs, fmt.Errorf("invalid origin %q: must be scheme://host[:port] in ASCII, such as https://app.example.org", origin))
		}
	}
	return errors.Join(errs...)
}

var (
	originForm  = regexp.MustCompile(`^[a-z][a-z0-9+.-]*://(\*\.)?([a-z0-9_.-]+|\[[0-9a-f:]+\])(:[0-9]+)?$`)
	defaultPort = regexp.MustCompile(`^(https://.*):443$|^(http://.*):80$`)
)

// canonicalOrigins returns a list of origins as the cluster stores it.
func canonicalOrigins(list string) (origins []string) {
	for origin := range strings.SplitSeq(list, ",") {
		origin = defaultPort.ReplaceAllString(strings.TrimSuffix(strings.ToLower(strings.TrimSpace(origin)), "/"), "$1$2")
		if list != "" && !slices.Contains(origins, origin) {
			origins = append(origins, origin)
		}
	}
	return origins
}

// capital matches the start of a word in a JSON name such as fileSize.
var capital = regexp.MustCompile(`[A-Z]`)

func readApp(ctx context.Context, m *mesh, is *app) error {
	var shown struct {
		Homes    []string
		Open     bool
		Settings appSettings
		Quota    map[string]string
	}
	if err := m.call(ctx, "AppService/GetApp", fields{"app": is.Name}, &shown); err != nil {
		return err
	}
	// Keep the state's spelling of a list that the cluster has normalized.
	s := &shown.Settings
	if is.Origins != nil && strings.Join(canonicalOrigins(*is.Origins), ",") == valueOf(s.Origins) {
		s.Origins = is.Origins
	}
	if is.ReservedRooms != nil && strings.ReplaceAll(*is.ReservedRooms, ", ", ",") == valueOf(s.ReservedRooms) {
		s.ReservedRooms = is.ReservedRooms
	}
	is.Homes, is.Open, is.appSettings = all(shown.Homes), &shown.Open, *s
	quota := map[string]int64{}
	for name, text := range shown.Quota {
		name = strings.ToLower(capital.ReplaceAllString(name, "_$0"))
		quota[name], _ = strconv.ParseInt(text, 10, 64) // a number of protobuf
	}
	unbounded := maps.Clone(is.Quota)
	maps.DeleteFunc(unbounded, func(_ string, most int64) bool { return most != 0 })
	maps.Copy(quota, unbounded) // 0 says the same as nothing
	if len(quota) > 0 || is.Quota != nil {
		is.Quota = quota
	}
	return nil
}

// removeApp deletes an app until nothing is left of it, which takes a while if much was said.
func removeApp(ctx context.Context, m *mesh, is *app) error {
	m.forget(is.Name)
	for {
		err := m.call(ctx, "AppService/DeleteApp", fields{"app": is.Name}, &struct{}{})
		if err != nil && !refusedWith(err, "deadline_exceeded") && !refusedWith(err, "unavailable") {
			return err // in the end, that it is gone
		}
		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

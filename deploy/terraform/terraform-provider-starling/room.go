package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

type room struct {
	App      string            `tfsdk:"app"`
	Name     string            `tfsdk:"name"`
	Owner    *string           `tfsdk:"owner"`
	Access   *string           `tfsdk:"access"`
	Settings map[string]string `tfsdk:"settings"`
}

func newRoom() resource.Resource {
	return &kind[room]{
		name: "room", ids: []string{"app", "name"},
		fixed: map[string]string{
			"access": "The room type is fixed. To change permissions, use the needs.* settings.",
			"owner":  "Transfer ownership by assigning the owner role in the app.",
		},
		irreplaceable: "Destroying a room deletes its messages, and its name cannot be reused.",
		schema: schema.Schema{
			MarkdownDescription: "A permanent room, such as an announcement channel. **Destroying it deletes all its messages**, and its name cannot be reused. The app manages its members.",
			Attributes: map[string]schema.Attribute{
				"app":    required("The app that the room belongs to."),
				"name":   required("Unique in the app. `~REGION/NAME` places the room in that region."),
				"access": required("The room type: `open`, `members`, `group`, `channel` or `live`. Cannot be changed."),
				"owner":  required("The user who creates the room and is its first owner. Cannot be changed."),
				"settings": schema.MapAttribute{
					Optional: true, ElementType: types.StringType,
					MarkdownDescription: "Room settings, such as `title`. Removing an entry removes the setting. Settings that were never listed are unchanged.",
				},
			},
		},
		create: createRoom, read: readRoom, update: setRoom, check: checkRoom,
		remove: func(ctx context.Context, m *mesh, is *room) error {
			return m.callIn(ctx, is.App, "RoomService/DeleteRoom", fields{"room": is.Name}, &struct{}{})
		},
	}
}

// ownPrefix starts the client_msg_id of each setting that Terraform writes.
const ownPrefix = "terraform-"

// createRoom never returns an unfinished error, after which Terraform would delete the room and so
// lose its name. A room that it could not finish stays out of the state, and the next call resumes it.
func createRoom(ctx context.Context, m *mesh, is *room) error {
	was := new(room)
	err := m.callIn(ctx, is.App, "RoomService/CreateRoom", fields{"room": is.Name, "actAs": is.Owner, "access": "ACCESS_" + strings.ToUpper(*is.Access)}, &struct{}{})
	if refusedWith(err, "already_exists") {
		was.Settings, err = resumeRoom(ctx, m, is)
	}
	if err == nil {
		err = setRoom(ctx, m, is, was)
	}
	return err
}

// resumeRoom returns the settings that Terraform has written to an existing room. It fails unless the
// room has the wanted type, and nothing has happened in it but its creation by the wanted owner, and
// settings by that owner or by Terraform.
func resumeRoom(ctx context.Context, m *mesh, is *room) (map[string]string, error) {
	shown, err := getRoom(ctx, m, is)
	if err != nil {
		return nil, err
	}
	var page struct {
		Messages []struct{ Kind, User, Setting, ClientMsgID string }
	}
	if err := m.callIn(ctx, is.App, "MessageService/ListMessages", fields{"room": is.Name, "pageSize": maxPageSize}, &page); err != nil {
		return nil, err
	}
	unused, written := shown.Access == *is.Access && len(page.Messages) == shown.Seq, map[string]string{}
	for _, e := range page.Messages {
		isOwn, byOwner := strings.HasPrefix(e.ClientMsgID, ownPrefix), e.User == valueOf(is.Owner)
		unused = unused && (e.Kind == "KIND_CREATE" && byOwner || e.Kind == "KIND_SET" && (byOwner || isOwn))
		if value, ok := shown.Settings[e.Setting]; ok && isOwn {
			written[e.Setting] = value
		}
	}
	if !unused {
		return nil, fmt.Errorf("room %s already exists, and is in use or has another type or owner: import it with the ID %s/%[1]s", is.Name, is.App)
	}
	return written, nil
}

// maxPageSize is the API's limit for a page of messages.
const maxPageSize = 200

// setRoom writes the settings that differ between was and is, and records each in was.
func setRoom(ctx context.Context, m *mesh, is, was *room) error {
	either := maps.Clone(was.Settings)
	if either == nil {
		either = map[string]string{}
	}
	maps.Copy(either, is.Settings)
	for _, name := range settingOrder(either, is.Settings) {
		value := is.Settings[name]
		if value == was.Settings[name] {
			continue
		}
		// Not as the owner, who may have left the room and cannot set a hold.
		request := fields{"room": is.Name, "name": name, "value": value, "clientMsgId": ownPrefix + rand.Text()}
		if err := m.callIn(ctx, is.App, "RoomService/SetSetting", request, &struct{}{}); err != nil && (value != "" || !gone(err)) {
			return fmt.Errorf("setting %s: %w", name, err)
		}
		if was.Settings == nil {
			was.Settings = map[string]string{}
		}
		was.Settings[name] = value
	}
	return nil
}

// settingOrder sorts the names of settings so that no step is refused for a later one: removals come
// first, and hiding the history comes after needs.read.
func settingOrder(all, wanted map[string]string) []string {
	rank := func(name string) int {
		switch {
		case wanted[name] == "":
			return 0
		case name == historySetting && wanted[name] == "joined":
			return 2
		}
		return 1
	}
	return slices.SortedFunc(maps.Keys(all), func(a, b string) int { return cmp.Or(rank(a)-rank(b), cmp.Compare(a, b)) })
}

// shownRoom is the API's Room, with Access as the attribute has it.
type shownRoom struct {
	Access   string
	Seq      int `json:",string"`
	Settings map[string]string
}

func getRoom(ctx context.Context, m *mesh, is *room) (shown shownRoom, err error) {
	err = m.callIn(ctx, is.App, "RoomService/GetRoom", fields{"room": is.Name}, &shown)
	shown.Access = strings.ToLower(strings.TrimPrefix(shown.Access, "ACCESS_"))
	return shown, err
}

func readRoom(ctx context.Context, m *mesh, is *room) error {
	shown, err := getRoom(ctx, m, is)
	if err != nil {
		return err
	}
	if is.Access == nil { // just imported
		is.Settings = shown.Settings
	}
	for name, value := range is.Settings {
		stored, ok := shown.Settings[name]
		switch {
		case ok:
			is.Settings[name] = stored
		case checkRoomSetting(shown.Access, name, value) != nil:
			// Only a failed creation by release 0.3.0 or earlier leaves an invalid setting in the state.
			// Terraform has marked that room as tainted. Outside the state, createRoom resumes it.
			if _, err := resumeRoom(ctx, m, is); err == nil {
				return errGone
			}
			fallthrough
		case value != "":
			delete(is.Settings, name)
		}
	}
	is.Access = &shown.Access
	return nil
}

package main

import (
	"context"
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
		schema: schema.Schema{
			MarkdownDescription: "A permanent room, such as an announcement channel. **Destroying it deletes all its messages**, and its name cannot be reused. The app manages its members.",
			Attributes: map[string]schema.Attribute{
				"app":    required("The app that the room belongs to."),
				"name":   required("Unique in the app. `~REGION/NAME` places the room in that region."),
				"access": required("The room type: `open`, `members`, `group`, `channel` or `live`. Cannot be changed."),
				"owner":  required("The user who creates the room and is its first owner. Cannot be changed."),
				"settings": schema.MapAttribute{
					Optional: true, ElementType: types.StringType,
					MarkdownDescription: "Room settings, such as `title`. Settings not listed here are unchanged.",
				},
			},
		},
		create: func(ctx context.Context, m *mesh, is *room) error {
			err := m.callIn(ctx, is.App, "RoomService/CreateRoom", fields{"room": is.Name, "actAs": is.Owner, "access": "ACCESS_" + strings.ToUpper(*is.Access)}, &struct{}{})
			if err != nil {
				return err
			}
			if err := setRoom(ctx, m, is, &room{}); err != nil {
				return &unfinished{err}
			}
			return nil
		},
		read: readRoom, update: setRoom,
		remove: func(ctx context.Context, m *mesh, is *room) error {
			return m.callIn(ctx, is.App, "RoomService/DeleteRoom", fields{"room": is.Name, "actAs": is.Owner}, &struct{}{})
		},
	}
}

// setRoom gives a room the settings that are new, and takes away those that are not wanted any more.
func setRoom(ctx context.Context, m *mesh, is, was *room) error {
	either := maps.Clone(was.Settings)
	if either == nil {
		either = map[string]string{}
	}
	maps.Copy(either, is.Settings)
	for _, name := range slices.Sorted(maps.Keys(either)) {
		if is.Settings[name] == was.Settings[name] {
			continue
		}
		if err := m.callIn(ctx, is.App, "RoomService/SetSetting", fields{"room": is.Name, "actAs": is.Owner, "name": name, "value": is.Settings[name]}, &struct{}{}); err != nil {
			return err
		}
	}
	return nil
}

func readRoom(ctx context.Context, m *mesh, is *room) error {
	var shown struct {
		Access   string
		Settings map[string]string
	}
	if err := m.callIn(ctx, is.App, "RoomService/GetRoom", fields{"room": is.Name}, &shown); err != nil {
		return err
	}
	if is.Access != nil { // and not just imported
		maps.DeleteFunc(shown.Settings, func(name, _ string) bool { _, ours := is.Settings[name]; return !ours })
	}
	if len(shown.Settings) > 0 || is.Settings != nil {
		is.Settings = shown.Settings
	}
	access := strings.ToLower(strings.TrimPrefix(shown.Access, "ACCESS_"))
	is.Access = &access
	return nil
}

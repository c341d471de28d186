package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// The cluster's limits for a room.
const (
	maxNameBytes    = 128
	maxSettingBytes = 4 << 10
	maxSettings     = 64
	maxSlowSeconds  = 24 * 3600
)

const historySetting = "history_visibility"

// permissions are the words that may follow "needs." in the name of a setting.
var permissions = []string{
	"read", "everyone", "message", "join", "recall", "react", "pin", "invite", "kick", "ban", "mute", "appoint", "set",
}

func checkRoom(ctx context.Context, m *mesh, is, was *room) error {
	errs := []error{
		checkName("name", is.Name), checkName("owner", *is.Owner), oneOf("access", is.Access, "open", "members", "group", "channel", "live"),
		inRange("number of settings", new(int64(len(is.Settings))), 0, maxSettings),
	}
	for _, name := range slices.Sorted(maps.Keys(is.Settings)) {
		// An earlier release may have stored a value that is invalid now.
		if was == nil || was.Settings[name] != is.Settings[name] {
			errs = append(errs, checkRoomSetting(*is.Access, name, is.Settings[name]))
		}
	}
	if reader := is.Settings["needs.read"]; is.Settings[historySetting] == "joined" && (reader == "outsider" || reader == "invited") {
		errs = append(errs, fmt.Errorf("%s = joined cannot be combined with needs.read = %s", historySetting, reader))
	}
	if err := errors.Join(errs...); err != nil || was == nil || is.App == was.App && is.Name == was.Name {
		return err
	}
	if err := checkSuccessor(ctx, m, is); err != nil {
		return fmt.Errorf("this change would delete room %s/%s, and then fail: %w", was.App, was.Name, err)
	}
	return nil
}

// checkSuccessor returns an error if the room that replaces another cannot be created.
func checkSuccessor(ctx context.Context, m *mesh, is *room) error {
	if _, planned := m.seen.Load(sighting{"app", is.App, toCreate}); planned {
		return nil
	}
	if err := readApp(ctx, m, &app{Name: is.App}); err != nil {
		return err
	}
	if _, err := resumeRoom(ctx, m, is); deleted(err) || !gone(err) {
		return err
	}
	return nil
}

func checkName(what, name string) error {
	if name == "" || len(name) > maxNameBytes || strings.ContainsFunc(name, unicode.IsControl) {
		return fmt.Errorf("invalid %s %q: must have 1 to %d bytes and no control characters", what, name, maxNameBytes)
	}
	return nil
}

// checkRoomSetting validates one setting of a room of the given type. An empty value removes a setting.
func checkRoomSetting(access, name, value string) error {
	permission, isPermission := strings.CutPrefix(name, "needs.")
	switch {
	case value == "":
		return nil
	case len(value) > maxSettingBytes:
		return fmt.Errorf("the setting %s has %d bytes, the limit is %d", name, len(value), maxSettingBytes)
	case isPermission:
		return errors.Join(oneOf("permission", &permission, permissions...), oneOf(name, &value, "outsider", "invited", "member", "moderator", "admin", "owner"))
	case name == historySetting && access != "group", name == "default_notify" && (access == "open" || access == "live"):
		return fmt.Errorf("the setting %s is not allowed in a room of the type %s", name, access)
	case name == historySetting:
		return oneOf(name, &value, "all", "joined")
	case name == "default_notify":
		return oneOf(name, &value, "all", "mentions")
	case name == "receipts":
		return oneOf(name, &value, "off")
	case name == "slow_s":
		return checkCount(name, value, maxSlowSeconds)
	case name == "keep_s", name == "keep_messages":
		return checkCount(name, value, math.MaxUint32)
	}
	return checkName("setting", name)
}

func checkCount(name, value string, most uint64) error {
	if n, err := strconv.ParseUint(value, 10, 64); err != nil || n > most {
		return fmt.Errorf("invalid %s %q: must be a whole number up to %d", name, value, most)
	}
	return nil
}

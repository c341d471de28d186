package room

import (
	"strconv"
	"strings"
)

// The settings of a room that are rules, and what they hold: seconds, and a role for a kind.
const (
	settingSlow  = "slow_s"
	settingNeeds = "needs." // and the name of a kind, or read
	slowest      = 24 * 3600
)

// The settings that inboxes show.
const settingTitle, settingPicture = "title", "picture"

func inInboxes(setting string) bool { return setting == settingTitle || setting == settingPicture }

// Settings that nodes go by, and rooms do not.
const (
	// SettingKeep is for how many seconds what is said is kept.
	SettingKeep = "keep_s"
	// SettingMessages is how many of the last messages are kept.
	SettingMessages = "keep_messages"
	// SettingReceipts says whether people are told who has read what: it may be off.
	SettingReceipts = "receipts"
)

func checkSetting(name, value string) *Refusal {
	switch _, err := strconv.ParseUint(value, 10, 32); {
	case value == "":
	case name == SettingKeep && err != nil:
		return refuse(CodeBadRequest, "invalid setting %s = %q: must be a number of seconds", name, value)
	case name == SettingMessages && err != nil:
		return refuse(CodeBadRequest, "invalid setting %s = %q: must be a number of messages", name, value)
	case name == SettingReceipts && value != "off":
		return refuse(CodeBadRequest, "invalid setting %s = %q: must be off, or empty to turn the setting on", name, value)
	}
	return nil
}

// IsRule reports whether a setting is a rule of the mesh, and not only for people and programs.
func IsRule(name string) bool {
	return name == settingSlow || name == SettingHold || name == SettingKeep || name == SettingMessages || name == SettingReceipts || strings.HasPrefix(name, settingNeeds)
}

// rules refuses a rule to who may not make it. Two who are alone are equals: neither keeps the
// other from something, or has go what the other has said.
func (s *State) rules(me *actor) *Refusal {
	key, two := me.Detail.Key, s.Access == Direct
	switch {
	case two && (key == settingSlow || strings.HasPrefix(key, settingNeeds)):
		return refuse(CodeForbidden, "the setting %s is not allowed in %v rooms", key, s.Access)
	case me.may < Owner && (key == SettingHold || two && strings.HasPrefix(key, "keep_")):
		return refuse(CodeForbidden, "%s has the role %v and cannot change the retention settings of %s", me.User, me.may, me.ID.Room)
	}
	return nil
}

func (s *State) set(me *actor) *Refusal {
	r := s.needs(me, Set)
	if r == nil {
		r = s.silenced(me)
	}
	if r == nil {
		r = s.rules(me)
	}
	if r != nil {
		return r
	}
	d := me.Detail
	if exceeds(me.Content, SettingBytes) {
		return refuse(CodeTooLarge, "the setting %s has %d bytes, the limit is %d", d.Key, len(me.Content), SettingBytes)
	}
	if kind, ok := strings.CutPrefix(d.Key, settingNeeds); ok {
		k, ok := parseKind(kind)
		role := parseRole(me.Content)
		if !ok || role == 0 && me.Content != "" || role == Banned {
			return refuse(CodeBadRequest, "invalid setting %s = %q: use needs.KIND with a role, such as needs.invite = admin", d.Key, me.Content)
		}
		if role > me.may {
			return refuse(CodeForbidden, "%s has the role %v and cannot require the role %v", me.User, me.may, role)
		}
		s.Least[k] = role
	} else if d.Key == settingSlow {
		n, err := strconv.ParseUint(me.Content, 10, 32)
		if me.Content != "" && (err != nil || n > slowest) {
			return refuse(CodeBadRequest, "invalid setting %s = %q: must be a number of seconds up to %d", d.Key, me.Content, slowest)
		}
		s.Slow = uint32(n)
	} else if r := checkSetting(d.Key, me.Content); r != nil && !me.replay {
		return r
	}
	switch has, ends := me.facts.Setting(d.Key), me.Content+me.removed == ""; { // one that was erased keeps its place
	case has && ends:
		s.Settings--
	case !has && ends:
		return refuse(CodeNotFound, "%s has no setting %s", me.ID.Room, d.Key)
	case !has && s.Settings >= SettingsOfRoom:
		return refuse(CodeTooMany, "%s has %d settings, which is the limit", me.ID.Room, SettingsOfRoom)
	case !has:
		s.Settings++
	}
	return nil
}

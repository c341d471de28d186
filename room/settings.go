package room

import (
	"strconv"
	"strings"
)

// The settings that the room itself enforces: the slow mode interval, and the role for a kind.
const (
	settingSlow    = "slow_s"
	settingNeeds   = "needs." // followed by the name of a kind, "read" or "everyone"
	maxSlowSeconds = 24 * 3600
)

// The settings that inboxes show.
const settingTitle, settingPicture = "title", "picture"

func inInboxes(setting string) bool { return setting == settingTitle || setting == settingPicture }

// Room settings that nodes enforce outside the state machine.
const (
	// SettingKeep is the retention time of messages, in seconds.
	SettingKeep = "keep_s"
	// SettingMessages is how many of the last messages are kept.
	SettingMessages = "keep_messages"
	// SettingReceipts disables read receipts if its value is "off".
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

// IsRule reports whether the server enforces a room setting, such as slow mode or retention. Other
// settings, such as the title, are only data for users and apps. [SettingHistory] and
// [SettingArchived] are exceptions.
func IsRule(name string) bool {
	return name == settingSlow || name == SettingHold || name == SettingKeep || name == SettingMessages || name == SettingReceipts || strings.HasPrefix(name, settingNeeds)
}

// checkRuleChange refuses a rule that the sender may not set. In a direct conversation, neither
// user may restrict the other or make the other's messages expire.
func (s *State) checkRuleChange(me *actor) *Refusal {
	key, two := me.Detail.Key, s.Access == Direct
	switch {
	case two && (key == settingSlow || strings.HasPrefix(key, settingNeeds)):
		return refuse(CodeForbidden, "the setting %s is not allowed in %v rooms", key, s.Access)
	case key == SettingNotify && me.Options&Derived != 0 && !s.listedInInboxes():
		return refuse(CodeForbidden, "the setting %s is not allowed in %v rooms", key, s.Access)
	case key == SettingNotify && me.Options&Derived != 0 && me.effectiveRole < Admin:
		return refuse(CodeForbidden, "changing %s requires the role %v in %s, but %s has the role %v", key, Admin, me.ID.Room, me.User, me.effectiveRole)
	case me.effectiveRole < Owner && (key == SettingHold || two && strings.HasPrefix(key, "keep_")):
		return refuse(CodeForbidden, "%s has the role %v and cannot change the retention settings of %s", me.User, me.effectiveRole, me.ID.Room)
	}
	return nil
}

func (s *State) set(me *actor) *Refusal {
	r := s.checkRole(me, Set)
	if r == nil {
		r = s.checkMuted(me)
	}
	if r == nil {
		r = s.checkRuleChange(me)
	}
	if r != nil {
		return r
	}
	d := me.Detail
	if r := me.checkValueSize(); r != nil {
		return r
	}
	if kind, ok := strings.CutPrefix(d.Key, settingNeeds); ok {
		k, ok := parseKind(kind)
		role := parseRole(me.Content)
		if !ok || role == 0 && me.Content != "" || role == Banned {
			return refuse(CodeBadRequest, "invalid setting %s = %q: use needs.KIND with a role, such as needs.invite = admin", d.Key, me.Content)
		}
		if role != 0 && me.Options&Derived != 0 && (k == Action || k == Edit || k == Leave) {
			return refuse(CodeBadRequest, "the setting %s would have no effect: needs.message covers actions and edits, and every member can leave", d.Key)
		}
		if role > me.effectiveRole {
			return refuse(CodeForbidden, "%s has the role %v and cannot require the role %v", me.User, me.effectiveRole, role)
		}
		if s.Least[k] = role; s.HidesHistory && s.Needs(Reading) < Member {
			return refuseOpenHistory(me.ID)
		}
	} else if d.Key == SettingHistory {
		if r := s.setVisibility(me); r != nil {
			return r
		}
	} else if d.Key == SettingArchived {
		if r := s.setArchived(me); r != nil {
			return r
		}
	} else if d.Key == settingSlow {
		n, err := strconv.ParseUint(me.Content, 10, 32)
		if me.Content != "" && (err != nil || n > maxSlowSeconds) {
			return refuse(CodeBadRequest, "invalid setting %s = %q: must be a number of seconds up to %d", d.Key, me.Content, maxSlowSeconds)
		}
		s.Slow = uint32(n)
	} else if r := checkSetting(d.Key, me.Content); r != nil && !me.replay {
		return r
	}
	switch has, ends := me.facts.Setting(d.Key), me.Content+me.removed == ""; { // an erased setting still counts
	case has && ends:
		s.Settings--
	case !has && ends:
		return refuse(CodeNotFound, "%s has no setting %s", me.ID.Room, d.Key)
	case !has && s.Settings >= SettingsOfRoom:
		return refuse(CodeTooMany, "%s has %d settings, which is the limit", me.ID.Room, SettingsOfRoom)
	case !has:
		s.Settings++
	}
	return s.checkPrivate(me.Command)
}

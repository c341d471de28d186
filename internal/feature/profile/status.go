package profile

import (
	"maps"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/starling-im/starling/wire"
)

// A user's status consists of these fields of the profile.
const (
	statusText  = "_status"
	statusEmoji = "_status_emoji"
	statusUntil = "_status_until" // Unix milliseconds
)

const maxStatusLength, maxStatusEmojiBytes = 100, 64

// checkStatus checks the status in the fields of an update. In the result, a new text or emoji
// replaces all fields of the previous status, which may have expired.
func checkStatus(fields map[string]string) (map[string]string, error) {
	text, emoji, until := fields[statusText], fields[statusEmoji], fields[statusUntil]
	if n := utf8.RuneCountInString(text); n > maxStatusLength {
		return nil, wire.Errorf(wire.CodeTooLarge, "the status has %d characters, the limit is %d", n, maxStatusLength).
			WithReason(wire.ReasonTextTooLong)
	}
	if len(emoji) > maxStatusEmojiBytes {
		return nil, wire.TooLarge("the emoji of the status", uint64(len(emoji)), maxStatusEmojiBytes)
	}
	if !oneLine(text + emoji) {
		return nil, wire.Errorf(wire.CodeBadRequest, "invalid status %+q: must be one line without control characters", emoji+text)
	}
	if _, err := strconv.ParseUint(until, 10, 53); err != nil && until != "" {
		return nil, wire.Errorf(wire.CodeBadRequest, "invalid %s %.40q: must be a time in Unix milliseconds", statusUntil, until)
	}
	if text+emoji != "" {
		fields = maps.Clone(fields)
		fields[statusText], fields[statusEmoji], fields[statusUntil] = text, emoji, until
	}
	return fields, nil
}

// withoutExpiredStatus returns the fields that a profile shows at a time.
func withoutExpiredStatus(fields map[string]string, now func() time.Time) map[string]string {
	if fields[statusUntil] == "" {
		return fields
	}
	if until, err := strconv.ParseInt(fields[statusUntil], 10, 64); err != nil || until > now().UnixMilli() {
		return fields
	}
	fields = maps.Clone(fields)
	maps.DeleteFunc(fields, func(key, _ string) bool { return isStatus(key) })
	return fields
}

// onlyStatus returns the fields of a status, which a user sets for others to see.
func onlyStatus(fields map[string]string) map[string]string {
	fields = maps.Clone(fields)
	maps.DeleteFunc(fields, func(key, _ string) bool { return !isStatus(key) })
	return fields
}

func isStatus(key string) bool { return key == statusText || key == statusEmoji || key == statusUntil }

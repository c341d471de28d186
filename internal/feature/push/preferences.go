package push

import (
	"cmp"
	"context"
	"encoding/json"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/feature/conversations/notify"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// quietRecord names the record in room.RecordNotifications that has the JSON of admin.QuietHours.
// Each preference has its own record, so concurrent changes of different ones both apply.
const quietRecord = "quiet_hours"

// preferences are a user's admin.PushPreferences, parsed.
type preferences struct {
	level string // "" = the user has chosen none
	quiet notify.QuietHours

	noEmail bool
}

// decodePreferences returns what a user's records say.
func decodePreferences(records []room.Event) admin.PushPreferences {
	var p admin.PushPreferences
	for _, e := range records {
		switch e.Detail.Subject {
		case room.DefaultNotifyRecord:
			p.Level = e.Type
		case quietRecord:
			_ = json.Unmarshal([]byte(e.Content), &p.QuietHours) // an unreadable record means none
		case emailRecord:
			p.Email = admin.EmailOff
		}
	}
	return p
}

// localPreferences returns the preferences in a local inbox.
func localPreferences(r room.Reader, decode func([]byte) (room.Event, error), inbox room.ID) (p preferences) {
	if room.RecordsVersion(r, inbox, room.RecordNotifications) == 0 {
		return p
	}
	stored := decodePreferences(room.Records(r, decode, inbox, room.RecordNotifications, "", wire.PageEvents))
	p.noEmail = stored.Email == admin.EmailOff
	if p.level = stored.Level; stored.QuietHours != nil {
		p.quiet, _ = notify.ParseQuietHours(*stored.QuietHours) // fails only if this node lacks the time zone
	}
	return p
}

// QuietHours is a hook.QuietFunc.
func (s *Service) QuietHours(group uint32, inbox room.ID) (func(time.Time) bool, error) {
	if s.suspended(inbox) { // the backend would turn an offline event into a notification
		return func(time.Time) bool { return true }, nil
	}
	var p preferences
	decrypter := s.cfg.Keys.Decrypter(inbox)
	err := s.cfg.Replicas.Read(group, func(r consensus.Reader) { p = localPreferences(r, decrypter.Decode, inbox) })
	return p.quiet.Contains, cmp.Or(err, decrypter.Err())
}

// preferencesOwner is like owner, but refuses a token for some rooms: preferences concern all.
func preferencesOwner(p relay.Peer, named string) (string, error) {
	user, err := owner(p, named)
	if err == nil && grant.Authorize(p, grant.Query(admin.GetPushPreferences.Name), inboxOf(p.App, user)) != nil {
		err = wire.Errorf(wire.CodeForbidden, "notification preferences require a token that can read the user's inbox")
	}
	return user, err
}

// getPreferences handles admin.GetPushPreferences.
func (s *Service) getPreferences(ctx context.Context, p relay.Peer, a admin.GetPushPreferencesArgs) (none admin.PushPreferences, _ error) {
	user, err := preferencesOwner(p, a.User)
	if err != nil {
		return none, err
	}
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	records, err := s.cfg.Router.Records(ctx, p.App, user, room.RecordNotifications, "", true)
	if err != nil {
		return none, err
	}
	stored := decodePreferences(records)
	stored.Level = cmp.Or(stored.Level, room.NotifyAll)
	stored.Email, err = s.emailPreference(ctx, p.App, user, stored.Email)
	return stored, err
}

// setPreferences handles admin.SetPushPreferences.
func (s *Service) setPreferences(ctx context.Context, p relay.Peer, a admin.SetPushPreferencesArgs) (none admin.PushPreferences, _ error) {
	user, err := preferencesOwner(p, a.User)
	if err != nil {
		return none, err
	}
	commands, err := preferenceCommands(p.App, user, a.Change)
	if err != nil {
		return none, err
	}
	done, err := s.cfg.AdmitSend(inboxOf(p.App, user), user)
	if err != nil {
		return none, err
	}
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	for _, c := range commands {
		if _, err = s.cfg.Router.SendWait(ctx, c); err != nil {
			break
		}
	}
	if done(err); err != nil {
		return none, err
	}
	return s.getPreferences(ctx, p, admin.GetPushPreferencesArgs{User: user})
}

// preferenceCommands checks a change, and returns the commands that store it.
func preferenceCommands(app, user string, change admin.PushPreferences) (commands []room.Command, _ error) {
	put := func(name, kind, value string) {
		c := room.PutRecord(app, user, room.RecordNotifications, name, value)
		c.Type = kind
		commands = append(commands, c)
	}
	switch change.Level {
	case "":
	case room.NotifyAll, room.NotifyMentions, room.NotifyNone: // each overrides the defaults of rooms
		put(room.DefaultNotifyRecord, change.Level, change.Level)
	default:
		return nil, wire.Errorf(wire.CodeBadRequest, "unknown notification level %.40q: use all, mentions or none", change.Level)
	}
	switch change.Email {
	case "":
	case admin.EmailOn:
		put(emailRecord, "", "")
	case admin.EmailOff:
		commands = append(commands, TurnOffEmail(app, user))
	default:
		return nil, wire.Errorf(wire.CodeBadRequest, "invalid email preference %.40q: use on or off", change.Email)
	}
	switch q := change.QuietHours; {
	case q == nil && len(commands) == 0:
		return nil, wire.Errorf(wire.CodeBadRequest, "the request changes no preference: set level, quiet_hours or email")
	case q == nil:
	case *q == admin.QuietHours{}:
		put(quietRecord, "", "")
	default:
		if _, err := notify.ParseQuietHours(*q); err != nil {
			return nil, wire.Errorf(wire.CodeBadRequest, "invalid quiet hours: %v", err)
		}
		value, _ := json.Marshal(q) // strings cannot fail
		put(quietRecord, "", string(value))
	}
	return commands, nil
}

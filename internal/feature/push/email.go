package push

import (
	"cmp"
	"context"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/feature/conversations/notify"
	"github.com/starling-im/starling/room"
)

// Mails about missed messages follow the same preferences and privacy level as push. Package missed sends them.

// emailRecord names the record in room.RecordNotifications that exists while a user has turned them off.
const emailRecord = "email"

// Choices are a user's notification preferences.
type Choices struct {
	Level string // "" = the user has chosen none
	Quiet notify.QuietHours
	Email bool // the user wants mails about missed messages
}

// LocalChoices returns the preferences in a local inbox.
func LocalChoices(r room.Reader, decode replica.Decoder, inbox room.ID) Choices {
	p := localPreferences(r, decode, inbox)
	return Choices{Level: p.level, Quiet: p.quiet, Email: !p.noEmail}
}

// TurnOffEmail returns the command that ends a user's mails about missed messages.
func TurnOffEmail(app, user string) room.Command {
	return room.PutRecord(app, user, room.RecordNotifications, emailRecord, admin.EmailOff)
}

// emailPreference returns admin.PushPreferences.Email, given its stored value.
func (s *Service) emailPreference(ctx context.Context, app, user, stored string) (string, error) {
	if !s.cfg.Email.Enabled(ctx, app) {
		return "", nil
	}
	address, err := s.cfg.Email.Address(ctx, app, user)
	if err != nil || address == "" {
		return "", err
	}
	return cmp.Or(stored, admin.EmailOn), nil
}

// Privacy returns the privacy level of an app's notifications about rooms that residency does not restrict.
func (s *Service) Privacy(ctx context.Context, app string) (string, error) {
	settings, _, err := s.settings(ctx, app)
	if err != nil || !s.showsText(app) {
		return cmp.Or(settings.Privacy, admin.PushPrivacyNone), err
	}
	return admin.PushPrivacyText, nil
}

package simcluster

import (
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/access"
	"github.com/starling-im/starling/internal/feature/email/emailtest"
)

// SetUpMissedMail is SetUpEmail for the demo app, with a delay for unread messages; 0 = the default.
func (w *World) SetUpMissedMail(delay time.Duration) {
	w.T.Helper()
	settings := emailtest.Settings()
	settings.DelaySeconds = uint32(delay.Seconds())
	w.setUpEmail("demo", settings)
}

// EmailOf returns the address that VerifyEmails gives a user.
func EmailOf(user string) string { return user + "@example.com" }

// VerifyEmails gives users of the demo app their addresses.
func (w *World) VerifyEmails(users ...string) {
	w.T.Helper()
	n := w.First()
	for _, user := range users {
		stamp := access.Stamp{Salt: n.Directory().SignInSalt("demo")}
		_, err := patient(w.T.Context(), func() (admin.NoArgs, error) {
			return admin.NoArgs{}, n.Parts.Email.Verify(w.T.Context(), "demo", user, EmailOf(user), stamp)
		})
		OK(w.T, err)
	}
}

package simcluster

import (
	"context"
	"fmt"
	"net"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/feature/email/emailtest"
	"github.com/starling-im/starling/internal/testkit/egress"
)

// SetUpEmail makes an app send through w.Mail, whose mails it then clears. It waits for the feature level, and
// until the nodes have the settings.
func (w *World) SetUpEmail(app string) {
	w.T.Helper()
	w.setUpEmail(app, emailtest.Settings())
}

func (w *World) setUpEmail(app string, settings admin.EmailSettings) {
	w.T.Helper()
	q := admin.PutEmail.Query(admin.PutEmailArgs{App: app, Settings: settings, To: "operator@example.com"})
	OK(w.T, w.Ask(w.First().id, q.What, new(admin.EmailRelay), q.Args...))
	time.Sleep(2 * time.Second)
	w.Mail.Clear()
}

// refuseMail is the default for a node whose transport is a mock, which would not confine its SMTP connections.
func refuseMail(_ context.Context, addr string, _ bool) (net.Conn, error) {
	return nil, fmt.Errorf("refused to dial %s: %w; set Hooks.DialMail", addr, egress.ErrRefused)
}

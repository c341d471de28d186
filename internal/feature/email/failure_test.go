package email

import (
	"net/textproto"
	"testing"
)

func TestOnlyRefusalsOfOneMailArePermanent(t *testing.T) {
	for _, c := range []struct {
		at        step
		reply     string
		permanent bool
	}{
		{stepRecipient, "Unknown user", true},
		{stepRecipient, "5.1.1 User unknown in relay recipient table", true},
		{stepRecipient, "relay not permitted", false},
		{stepRecipient, "5.1.8 Domain not found", false},
		{stepRecipient, "Sender verify failed", false},
		{stepMessage, "5.7.1 This looks like spam", true},
		{stepMessage, "Sending paused for this account", false},
		{stepMessage, "Message rejected: Email address is not verified", false},
	} {
		if got := isPermanent(c.at, &textproto.Error{Code: 550, Msg: c.reply}); got != c.permanent {
			t.Errorf("550 %s: permanent is %t", c.reply, got)
		}
	}
}

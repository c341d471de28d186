package peerop

import "github.com/starling-im/starling/api/admin"

// Mail is a plain-text email to one recipient.
type Mail struct {
	To      string `json:"to"`
	Subject string `json:"subject"`
	Text    string `json:"text"`
	// ID, if set, determines the Message-ID, so that a mailbox drops the duplicate of a retry.
	ID string `json:"id,omitempty"`
	// Unsubscribe, if set, is an https URL at which a POST ends such mails (RFC 8058).
	Unsubscribe string `json:"unsubscribe,omitempty"`
}

// SendMailArgs are the arguments of SendMail.
type SendMailArgs struct {
	App  string
	Mail Mail `arg:"json"`
}

var (
	// SendMail sends a mail as the receiving node would.
	SendMail = define[SendMailArgs, struct{}]("email.send.here")
	// TryRelay sends a test mail through a relay that is not stored yet.
	TryRelay = define[admin.PutEmailArgs, struct{}]("email.try.here")
)

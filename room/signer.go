package room

// signerEnvelope is the first byte of an encoded command that has a Command.Signer. The app and the
// signer follow as strings, and then the command. It is no command format: the leader removes the
// envelope, so it never enters a log. Nodes use it from feature level 3.
const signerEnvelope = 128

// appendSigner appends the envelope of c, if it needs one.
func (c *Command) appendSigner(dst []byte) []byte {
	if c.Signer == "" {
		return dst
	}
	return appendString(appendString(append(dst, signerEnvelope), c.ID.App), c.Signer)
}

// CutSigner splits an encoded command into its app, its Command.Signer and the command to propose.
// The strings are empty if it has no signer. command is nil if the envelope is invalid.
func CutSigner(b []byte) (app, signer string, command []byte) {
	if len(b) == 0 || b[0] != signerEnvelope {
		return "", "", b
	}
	s := scanner{rest: b[1:]}
	c := Command{ID: ID{App: s.text()}, Signer: s.text()}
	if s.bad || len(c.appendSigner(nil))+len(s.rest) != len(b) { // accept only the canonical encoding
		return "", "", nil
	}
	return c.ID.App, c.Signer, s.rest
}

// hashedDetail returns the part of c.Detail that enters the payload hash. The signer of a scheduled
// message does not, because the key may be rotated between two attempts.
func (c *Command) hashedDetail() *Detail {
	if c.Kind == Invite && c.Detail.visibility() != 0 { // the sender has not set it
		d := *c.Detail
		d.Visibility = 0
		return d.withoutSent()
	}
	if c.Kind != Later || c.Detail == nil || c.Detail.Key == "" {
		return c.Detail.withoutSent()
	}
	d := *c.Detail
	d.Key = ""
	return d.withoutSent()
}

// Signer returns the Command.Signer with which a message was scheduled. It is empty for other
// events. An event that has one needs feature level 3.
func (e *Event) Signer() string {
	if e.Kind != Later || e.Detail == nil || e.Unsent() {
		return ""
	}
	return e.Detail.Key
}

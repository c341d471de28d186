package room

import "encoding/binary"

// The formats of encoded commands. A command uses the oldest format that can hold it, so that older
// releases can read as much as possible. Fixed-size numbers are big-endian, and a string is a
// uvarint length and bytes.
//
//   - 1: version, kind and access, then the strings app, room, user, client_msg_id, type and
//     content.
//   - 2: format 1 with placement and group after the access.
//   - 3: format 2 with the trace ID after the group.
//   - 4: format 2 with a higher size limit, for Adopt and later kinds.
//   - 5: format 3, whose trace ID may be zero, with Rank, Within and Owed after the trace ID, and
//     the detail after the content.
//   - 6: format 5, for commands with a marked text (see Marked) or with Detail.Sent.
//   - 7: the version, then one of formats 1 to 6. It wraps commands that release 0.1.0 would apply
//     differently; see Erases.
//   - 8: the version, Command.Consumers as a string, then one of formats 1 to 7.
//   - 9: the version, Command.Options as one byte, then one of formats 1 to 8.
//   - 10: the version, the SaltBytes of Command.Salt, then one of formats 1 to 9.
//   - 11: format 6 with Command.Succession before the detail. Formats 8 to 10 can wrap it.
const (
	plainVersion  = 1
	placedVersion = 2
	tracedVersion = 3
	movingVersion = 4
	detailVersion = 5
	sealedVersion = 6
	erasesVersion = 7
	placedBytes   = 8 + 4
	rankBytes     = 1 + 4 + 1
	// tracedFrom is the offset of the trace ID in a command that has one.
	tracedFrom = 3 + placedBytes
	// commandVersion is the newest of these.
	commandVersion = successionVersion
	// consumersVersion wraps a command that names consumers.
	consumersVersion = 8
	// optionsVersion wraps a command that has options.
	optionsVersion = 9
	// saltVersion wraps a command that has a salt.
	saltVersion = 10
	// successionVersion is a command with a Succession.
	successionVersion = 11
)

// format returns the oldest format that can hold c.
func (c *Command) format() byte {
	switch {
	case c.Kind >= Adopt:
		return movingVersion
	case c.Succession != nil:
		return successionVersion
	case c.marked() || c.Detail.Imported():
		return sealedVersion
	case c.Detail != nil || c.Rank != 0 || c.Within != 0 || c.Owed:
		return detailVersion
	case c.Trace != "":
		return tracedVersion
	case c.Placement != 0 || c.Group != 0 || c.Kind >= Claim:
		return placedVersion
	}
	return plainVersion
}

// Trace returns the trace ID of the encoded command b, or nil if it has none. The result aliases b.
func Trace(b []byte) []byte {
	_, _, b = CutSigner(b)
	_, b = cutConsumers(b)
	if len(b) < tracedFrom+TraceBytes || b[0] != tracedVersion && b[0] < detailVersion || Erases(b) {
		return nil
	}
	if trace := b[tracedFrom : tracedFrom+TraceBytes]; string(trace) != noTrace {
		return trace
	}
	return nil
}

// noTrace fills the trace ID field of a command that is not traced.
const noTrace = "\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00"

// Append appends the encoding of c to dst.
func (c Command) Append(dst []byte) []byte {
	dst = c.appendSigner(dst)
	if c.Salt != "" {
		wrapper := [1 + SaltBytes]byte{saltVersion} // fixed size, because c.Salt has not been validated
		copy(wrapper[1:], c.Salt)
		dst = append(dst, wrapper[:]...)
	}
	if c.Options != 0 {
		dst = append(dst, optionsVersion, byte(c.Options))
	}
	if c.Consumers != "" {
		dst = appendString(append(dst, consumersVersion), c.Consumers)
	}
	if c.erases() {
		dst = append(dst, erasesVersion)
	}
	format := c.format()
	dst = append(dst, format, byte(c.Kind), byte(c.Access))
	if format >= placedVersion {
		dst = binary.BigEndian.AppendUint64(dst, c.Placement)
		dst = binary.BigEndian.AppendUint32(dst, c.Group)
	}
	if format == tracedVersion || format >= detailVersion {
		var trace [TraceBytes]byte // fixed size, because c.Trace has not been validated
		copy(trace[:], c.Trace)
		dst = append(dst, trace[:]...)
	}
	if format >= detailVersion {
		dst = binary.BigEndian.AppendUint32(append(dst, byte(c.Rank)), c.Within)
		if c.Owed {
			dst = append(dst, 1)
		} else {
			dst = append(dst, 0)
		}
	}
	dst = appendString(dst, c.ID.App)
	dst = appendString(dst, c.ID.Room)
	dst = appendString(dst, c.User)
	dst = appendString(dst, c.ClientMsgID)
	dst = appendString(dst, c.Type)
	dst = appendString(dst, c.Content)
	if format == successionVersion {
		dst = c.Succession.append(dst)
	}
	if format >= detailVersion {
		dst = c.Detail.append(dst)
	}
	return dst
}

// DecodeCommand decodes the output of [Command.Append], without validating the fields. The error is
// a *Refusal: bad_request if b is truncated, has trailing bytes or is not canonical, too_large if b
// is longer than any valid command, and newer_format if a later release encoded it.
func DecodeCommand(b []byte) (Command, error) {
	app, signer, b := CutSigner(b)
	c, r := decodeCommand(b)
	if r != nil {
		return Command{}, r
	}
	if c.Signer = signer; signer != "" && app != c.ID.App {
		return Command{}, refuse(CodeBadRequest, "command of app %q has a signer of app %q", c.ID.App, app)
	}
	return c, nil
}

func decodeCommand(b []byte) (c Command, r *Refusal) {
	salt, _ := cutSalt(b)
	options, _ := cutOptions(b)
	consumers, b := cutConsumers(b)
	erases := len(b) > 0 && b[0] == erasesVersion
	if erases {
		b = b[1:]
	}
	c, r = decodeFields(b)
	c.Consumers, c.Options, c.Salt = string(consumers), options, string(salt)
	c.containsErasure = erases && c.Kind == Adopt
	if r == nil && c.checkSupported() == nil && c.erases() != erases {
		r = refuse(CodeBadRequest, "%v has the wrong command format", c.Kind)
	}
	return c, r
}

func decodeFields(b []byte) (c Command, r *Refusal) {
	switch {
	case len(b) == 0 || b[0] == 0 || b[0] >= erasesVersion && b[0] <= saltVersion:
		return c, refuse(CodeBadRequest, "command has no version")
	case b[0] > commandVersion: // checked first: the limits below may not apply to a newer format
		return c, refuse(CodeNewerFormat, "command has format %d; this release supports format %d", b[0], commandVersion)
	case len(b) > commandBytes && b[0] != movingVersion, len(b) > movingBytes:
		return c, refuse(CodeTooLarge, "command has %d bytes, the limit is %d", len(b), commandBytes)
	case len(b) < 3:
		return c, refuse(CodeBadRequest, "command is truncated")
	}
	c.Kind, c.Access = Kind(b[1]), Access(b[2])
	fields := b[3:]
	if b[0] >= placedVersion {
		if len(fields) < placedBytes {
			return c, refuse(CodeBadRequest, "command is truncated")
		}
		c.Placement, c.Group = binary.BigEndian.Uint64(fields), binary.BigEndian.Uint32(fields[8:])
		fields = fields[placedBytes:]
	}
	if b[0] == tracedVersion || b[0] >= detailVersion {
		if len(fields) < TraceBytes {
			return c, refuse(CodeBadRequest, "command is truncated")
		}
		c.Trace, fields = string(fields[:TraceBytes]), fields[TraceBytes:]
	}
	if b[0] >= detailVersion {
		if len(fields) < rankBytes {
			return c, refuse(CodeBadRequest, "command is truncated")
		}
		if c.Trace == noTrace {
			c.Trace = ""
		}
		if fields[rankBytes-1] > 1 {
			return c, refuse(CodeBadRequest, "command has invalid consumer flags %d", fields[rankBytes-1])
		}
		c.Rank, c.Within, c.Owed, fields = Role(fields[0]), binary.BigEndian.Uint32(fields[1:]), fields[rankBytes-1] == 1, fields[rankBytes:]
	}
	// One allocation for all other fields.
	rest := string(fields)
	for _, field := range [...]*string{&c.ID.App, &c.ID.Room, &c.User, &c.ClientMsgID, &c.Type, &c.Content} {
		n, size := uvarint(rest)
		if size == 0 || n > uint64(len(rest)-size) {
			return c, refuse(CodeBadRequest, "command is truncated")
		}
		if size > 1 && n < 1<<(7*(size-1)) {
			return c, refuse(CodeBadRequest, "command has a padded length")
		}
		*field, rest = rest[size:size+int(n)], rest[size+int(n):]
	}
	if b[0] >= detailVersion {
		if !c.decodeTail(b[0], rest) {
			return c, refuse(CodeBadRequest, "cannot decode the command's detail")
		}
		rest = ""
	}
	if rest != "" {
		return c, refuse(CodeBadRequest, "command has %d trailing bytes", len(rest))
	}
	if c.checkSupported() == nil && c.format() != b[0] {
		return c, refuse(CodeBadRequest, "%v is not allowed in command format %d", c.Kind, b[0])
	}
	return c, nil
}

// decodeTail decodes what follows the content, from format 5 on.
func (c *Command) decodeTail(format byte, b string) (ok bool) {
	if format == successionVersion {
		if c.Succession, b = cutSuccession(b); c.Succession == nil {
			return false
		}
	}
	c.Detail, ok = decodeDetail(b)
	return ok
}

// checkSupported refuses a kind, option or room type that only a later release knows. Clients
// cannot submit such a command, so one in the log has been applied by newer replicas.
func (c *Command) checkSupported() *Refusal {
	switch {
	case c.Kind >= kinds && c.Kind < Claim || c.Kind > Reseal:
		return refuse(CodeNewerFormat, "command has the kind %v, which this release does not support", c.Kind)
	case c.Options&(Derived|Alerting) == Alerting: // the only value that is left for later releases
		return refuse(CodeNewerFormat, "command has the options %#x, which this release does not support", c.Options)
	case c.Access > Inbox:
		return refuse(CodeNewerFormat, "command has the access %v, which this release does not support", c.Access)
	}
	return nil
}

// scanner reads a sequence of values written by binary.AppendUvarint and appendString.
type scanner struct {
	rest []byte
	bad  bool // the input was invalid or truncated; all further reads return zero values
}

func (s *scanner) number() uint64 {
	n, size := binary.Uvarint(s.rest)
	if size <= 0 {
		*s = scanner{bad: true}
		return 0
	}
	s.rest = s.rest[size:]
	return n
}

func (s *scanner) text() string {
	n := s.number()
	if n > uint64(len(s.rest)) {
		*s = scanner{bad: true}
		return ""
	}
	text := string(s.rest[:n])
	s.rest = s.rest[n:]
	return text
}

func appendString(dst []byte, s string) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(s)))
	return append(dst, s...)
}

// uvarint is binary.Uvarint for strings and values below 2^28. size is 0 for invalid input.
func uvarint(s string) (n uint64, size int) {
	for i := 0; i < len(s) && i < 4; i++ {
		n |= uint64(s[i]&0x7f) << (7 * i)
		if s[i] < 0x80 {
			return n, i + 1
		}
	}
	return 0, 0
}

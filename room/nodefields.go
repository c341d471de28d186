package room

import "encoding/binary"

// Detail.ImportedAt and Detail.FileTags are added by nodes. They can differ between two attempts
// of a command, and outlast the deletion of an event's content.

func (d *Detail) appendNodeFields(dst []byte) []byte {
	if d.ImportedAt != 0 {
		dst = appendString(append(dst, byte(fieldImportedAt)), string(binary.AppendUvarint(nil, d.ImportedAt)))
	}
	if d.FileTags != "" {
		dst = appendString(append(dst, byte(fieldFileTags)), d.FileTags)
	}
	return dst
}

// WithoutNodeFields returns d without ImportedAt, FileTags and Erased, or nil if it has no other field.
// d may be nil.
func (d *Detail) WithoutNodeFields() *Detail {
	if d == nil || d.ImportedAt == 0 && d.FileTags+d.Erased == "" {
		return d
	}
	rest := *d
	rest.ImportedAt, rest.FileTags, rest.Erased = 0, "", ""
	return rest.orNil()
}

func (d *Detail) orNil() *Detail {
	if len(d.append(nil)) == 0 {
		return nil
	}
	return d
}

// CommitTime returns when the room stored e, in Unix milliseconds. That is e.TS, except for history
// that was imported at feature level 5 or later. Compare this time with that of an erasure or a backup.
func (e *Event) CommitTime() int64 {
	if e.Detail != nil && e.Detail.ImportedAt != 0 {
		return int64(e.Detail.ImportedAt)
	}
	return e.TS
}

// importedAt returns d with the log time of its command, if the node has asked for that.
func (d *Detail) importedAt(now int64) *Detail {
	if d.ImportedAt == 0 {
		return d
	}
	stamped := *d
	stamped.ImportedAt = uint64(min(max(now, 1), maxTS))
	return &stamped
}

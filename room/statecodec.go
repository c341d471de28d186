package room

import (
	"bytes"
	"encoding/binary"
	"errors"
)

// The formats of a stored State:
//
//   - 1: version, Access, Members, Epoch, Head, TS and Digest, with big-endian numbers.
//   - 2: format 1 and Stay, for a room that has moved.
//   - 3: format 1, then Stay and Rules as uvarints. Least is a list of kind and role pairs.
//   - 4: format 3 with Cut before Stay.
//   - 5: format 4, for a room with HidesHistory.
//   - 6: format 4, for a room with Encrypted.
//   - 7: format 4, for a room with Archived.
const (
	stateVersion = 1
	stateBytes   = 1 + 1 + 4 + 8 + 8 + 8 + 32
	stayVersion  = 2
	stayBytes    = 4
	rulesVersion = 3
	cutVersion   = 4
	hidesVersion = 5
	e2eeVersion  = 6

	archivedVersion = 7
)

// The bits that encode the booleans of Rules.
const isMarked, isDeleted, hidesHistory, isEncrypted, isArchived = 1, 2, 4, 8, 16

// Append appends the encoding of s to dst.
func (s State) Append(dst []byte) []byte {
	version := byte(stateVersion)
	if s.Archived {
		version = archivedVersion
	} else if s.Encrypted {
		version = e2eeVersion
	} else if s.HidesHistory {
		version = hidesVersion
	} else if s.Cut > 0 {
		version = cutVersion
	} else if s.Rules != (Rules{}) {
		version = rulesVersion
	} else if s.Stay > 0 {
		version = stayVersion
	}
	dst = append(dst, version, byte(s.Access))
	dst = binary.BigEndian.AppendUint32(dst, s.Members)
	dst = binary.BigEndian.AppendUint64(dst, s.Epoch)
	dst = binary.BigEndian.AppendUint64(dst, s.Head)
	dst = binary.BigEndian.AppendUint64(dst, uint64(s.TS))
	dst = append(dst, s.Digest[:]...)
	switch version {
	case stayVersion:
		dst = binary.BigEndian.AppendUint32(dst, s.Stay)
	case cutVersion, hidesVersion, e2eeVersion, archivedVersion:
		dst = binary.AppendUvarint(dst, s.Cut)
		fallthrough
	case rulesVersion:
		dst = s.Rules.append(binary.AppendUvarint(dst, uint64(s.Stay)))
	}
	return dst
}

func (r *Rules) append(dst []byte) []byte {
	is := uint64(0)
	if r.Marked {
		is = isMarked
	}
	if r.Deleted {
		is |= isDeleted
	}
	if r.HidesHistory {
		is |= hidesHistory
	}
	if r.Encrypted {
		is |= isEncrypted
	}
	if r.Archived {
		is |= isArchived
	}
	for _, n := range [...]uint64{r.Uncounted, uint64(r.Slow), is, uint64(r.Pins), uint64(r.Settings)} {
		dst = binary.AppendUvarint(dst, n)
	}
	for k, role := range r.Least {
		if role != 0 {
			dst = append(dst, byte(k), byte(role))
		}
	}
	return dst
}

func decodeRules(s *scanner) (r Rules) {
	r = Rules{Uncounted: s.number(), Slow: uint32(s.number())}
	is := s.number()
	r.Marked, r.Deleted, r.HidesHistory = is&isMarked != 0, is&isDeleted != 0, is&hidesHistory != 0
	r.Encrypted, r.Archived = is&isEncrypted != 0, is&isArchived != 0
	r.Pins, r.Settings = uint8(s.number()), uint8(s.number())
	for len(s.rest) > 0 {
		if k, role := s.number(), s.number(); k < uint64(ruledKinds) {
			r.Least[k] = Role(role)
		}
	}
	return r
}

// DecodeState decodes the output of [State.Append]. The error is a *Refusal with code newer_format,
// or internal for damaged data.
func DecodeState(b []byte) (State, error) {
	size := stateBytes
	if len(b) > 0 && b[0] == stayVersion {
		size += stayBytes
	}
	if len(b) > stateBytes && b[0] >= rulesVersion {
		size = len(b)
	}
	if r := checkFormat("state", b, archivedVersion, size); r != nil {
		return State{}, r
	}
	s := State{
		Access:  Access(b[1]),
		Members: binary.BigEndian.Uint32(b[2:]),
		Epoch:   binary.BigEndian.Uint64(b[6:]),
		Head:    binary.BigEndian.Uint64(b[14:]),
		TS:      int64(binary.BigEndian.Uint64(b[22:])),
		Digest:  [32]byte(b[30:]),
	}
	switch b[0] {
	case stayVersion:
		s.Stay = binary.BigEndian.Uint32(b[stateBytes:])
	case rulesVersion, cutVersion, hidesVersion, e2eeVersion, archivedVersion:
		rest, cut := scanner{rest: b[stateBytes:]}, uint64(0)
		if b[0] >= cutVersion {
			cut = rest.number()
		}
		s.Stay = uint32(rest.number())
		s.Rules = decodeRules(&rest)
		s.Cut = cut
	}
	err := s.Check()
	if err == nil && b[0] > stateVersion && !bytes.Equal(s.Append(nil), b) {
		err = errors.New("room: the encoding is not canonical")
	}
	if err != nil {
		return State{}, refuse(CodeInternal, "stored state is damaged: %v", err)
	}
	return s, nil
}

// checkFormat checks the version and, unless size is 0, the size of a stored value.
func checkFormat(what string, b []byte, version byte, size int) *Refusal {
	switch {
	case len(b) == 0 || b[0] == 0:
		return refuse(CodeInternal, "stored %s has no version", what)
	case b[0] > version:
		return refuse(CodeNewerFormat, "stored %s has format %d; this release supports format %d", what, b[0], version)
	case size != 0 && len(b) != size:
		return refuse(CodeInternal, "stored %s has %d bytes, expected %d", what, len(b), size)
	}
	return nil
}

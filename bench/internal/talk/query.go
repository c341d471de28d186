package talk

import (
	"encoding/json"

	"google.golang.org/protobuf/encoding/protowire"
)

const (
	frameQuery, frameAnswer = 14, 15
	queryWhat, queryArgs    = 1, 3
)

// A Querier is a Conn to Starling. Do not use Query together with Read.
type Querier interface {
	Conn
	// Query runs an operation and decodes its JSON answer into result.
	Query(result any, what string, args ...string) error
}

func (s *starlingConn) Query(result any, what string, args ...string) error {
	body := protowire.AppendString(protowire.AppendTag(nil, queryWhat, protowire.BytesType), what)
	for _, arg := range args {
		body = protowire.AppendString(protowire.AppendTag(body, queryArgs, protowire.BytesType), arg)
	}
	s.follow++
	err := s.send(s.follow-1, frameQuery, body)
	if err == nil {
		err = s.flush()
	}
	for err == nil {
		var f frame
		if body, err = s.answer(); err == nil {
			f, err = splitFrame(body)
		}
		switch f.field {
		case frameError:
			return refused(f.body)
		case frameAnswer:
			return fields(f.body, func(_ protowire.Number, _ uint64, text []byte) error { return json.Unmarshal(text, result) })
		}
	}
	return err
}

package api

import (
	"fmt"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
)

// strictJSON is JSON in which a misspelt field is an error: that of Connect leaves it out, and a
// message would be without what somebody meant to say. It is its own name.
type strictJSON string

func (s strictJSON) Name() string { return string(s) }

func (strictJSON) Marshal(m any) ([]byte, error) {
	is, ok := m.(proto.Message)
	if !ok {
		return nil, fmt.Errorf("api: %T is not a protobuf message", m)
	}
	return protojson.Marshal(is)
}

func (strictJSON) Unmarshal(b []byte, m any) error {
	is, ok := m.(proto.Message)
	if !ok {
		return fmt.Errorf("api: %T is not a protobuf message", m)
	}
	if len(b) == 0 {
		return fmt.Errorf("api: the request body is empty: send a JSON object")
	}
	err := protojson.Unmarshal(b, is)
	if err == nil {
		return nil
	}
	if field := enumField.FindStringSubmatch(err.Error()); field != nil {
		return fmt.Errorf("%w: must be one of %s", err, valuesOf(field[1], is.ProtoReflect().Descriptor(), enumLevels))
	}
	return err
}

package admin

// RawJSON is the text of a JSON value, which is embedded as it is. Unlike json.RawMessage, it keeps
// a struct comparable.
type RawJSON string

// MarshalJSON implements json.Marshaler.
func (r RawJSON) MarshalJSON() ([]byte, error) {
	if r == "" {
		return []byte("null"), nil
	}
	return []byte(r), nil
}

// UnmarshalJSON implements json.Unmarshaler.
func (r *RawJSON) UnmarshalJSON(text []byte) error {
	if string(text) != "null" {
		*r = RawJSON(text)
	}
	return nil
}

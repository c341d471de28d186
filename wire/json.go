package wire

import (
	"encoding/base64"
	"encoding/json"
	"strconv"
	"strings"
	"sync"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
)

// Frames as JSON are for clients without an SDK. Fields have the names of the schema, numbers
// are numbers (all that nodes say stay below 2^53), enums are short: message, not KIND_MESSAGE.
// Bytes are base64. What is 0, false or empty is left out.

// DecodeJSON returns the frame that a text is. If it is none, the error says what is wrong with
// it, and the frame has no more than its id, if that can be told.
func DecodeJSON(text []byte) (*Frame, error) {
	m := dynamicpb.NewMessage(jsonSchema().Messages().ByName("Frame"))
	if err := protojson.Unmarshal(text, m); err != nil {
		why := strings.TrimLeft(strings.TrimPrefix(err.Error(), "proto:"), " \u00a0") // which of them changes from build to build
		return identified(text), Errorf(CodeBadRequest, "invalid frame: %s", why)
	}
	f := new(Frame)
	b, err := proto.Marshal(m)
	if err == nil {
		err = f.UnmarshalVT(b)
	}
	switch {
	case err != nil:
		return identified(text), Errorf(CodeBadRequest, "invalid frame: %v", err)
	case f.Body == nil:
		return f, Errorf(CodeBadRequest, `the frame has no body: add a field such as "hello" or "publish"`)
	}
	return f, nil
}

// identified is a frame with the id that a text has.
func identified(text []byte) *Frame {
	var f struct{ ID json.Number }
	_ = json.Unmarshal(text, &f)
	id, _ := strconv.ParseUint(f.ID.String(), 10, 64)
	return &Frame{Id: id}
}

// jsonSchema returns the schema with the names that JSON has.
var jsonSchema = sync.OnceValue(renamed)

func renamed() protoreflect.FileDescriptor {
	file := protodesc.ToFileDescriptorProto(File_im_proto)
	scope := func(enum string) string { return enum + "Values" }
	for _, m := range file.MessageType {
		for _, f := range m.Field {
			f.JsonName = f.Name
			if f.GetType() == descriptorpb.FieldDescriptorProto_TYPE_ENUM {
				enum := f.GetTypeName()[strings.LastIndexByte(f.GetTypeName(), '.')+1:]
				f.TypeName = proto.String("." + file.GetPackage() + "." + scope(enum) + "." + enum)
			}
		}
	}
	for _, e := range file.EnumType {
		prefix := strings.TrimSuffix(e.Value[0].GetName(), "UNSPECIFIED")
		for _, v := range e.Value {
			v.Name = proto.String(strings.ToLower(strings.TrimPrefix(v.GetName(), prefix)))
		}
		// Two enums have values of one name only where they are in different messages.
		file.MessageType = append(file.MessageType, &descriptorpb.DescriptorProto{
			Name: proto.String(scope(e.GetName())), EnumType: []*descriptorpb.EnumDescriptorProto{e},
		})
	}
	file.EnumType = nil
	is, err := protodesc.NewFile(file, nil)
	if err != nil {
		panic("wire: " + err.Error()) // only for a schema that does not go by the rules of the linter
	}
	return is
}

// appendJSON appends m, a Frame or a part of one, as JSON to dst.
func appendJSON(dst []byte, m proto.Message) []byte {
	return appendObject(dst, m.ProtoReflect(), jsonSchema().Messages().ByName(m.ProtoReflect().Descriptor().Name()))
}

// appendObject appends a message of which the schema is named.
func appendObject(dst []byte, m protoreflect.Message, named protoreflect.MessageDescriptor) []byte {
	dst = append(dst, '{')
	fields, begin := m.Descriptor().Fields(), len(dst)
	for i := range fields.Len() {
		f := fields.Get(i)
		if !m.Has(f) {
			continue
		}
		if len(dst) > begin {
			dst = append(dst, ',')
		}
		dst = append(append(append(dst, '"'), f.Name()...), '"', ':')
		dst = appendField(dst, m.Get(f), named.Fields().Get(i))
	}
	return append(dst, '}')
}

func appendField(dst []byte, v protoreflect.Value, named protoreflect.FieldDescriptor) []byte {
	if named.IsMap() {
		return appendMap(dst, v.Map(), named.MapValue())
	}
	if !named.IsList() {
		return appendValue(dst, v, named)
	}
	dst = append(dst, '[')
	for i, all := 0, v.List(); i < all.Len(); i++ {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = appendValue(dst, all.Get(i), named)
	}
	return append(dst, ']')
}

func appendMap(dst []byte, all protoreflect.Map, named protoreflect.FieldDescriptor) []byte {
	dst = append(dst, '{')
	begin := len(dst)
	all.Range(func(key protoreflect.MapKey, v protoreflect.Value) bool {
		if len(dst) > begin {
			dst = append(dst, ',')
		}
		dst = appendValue(append(appendText(dst, key.String()), ':'), v, named)
		return true
	})
	return append(dst, '}')
}

func appendValue(dst []byte, v protoreflect.Value, named protoreflect.FieldDescriptor) []byte {
	switch is := v.Interface().(type) {
	case protoreflect.Message:
		return appendObject(dst, is, named.Message())
	case protoreflect.EnumNumber:
		if value := named.Enum().Values().ByNumber(is); value != nil {
			return append(append(append(dst, '"'), value.Name()...), '"')
		}
		return strconv.AppendInt(dst, int64(is), 10) // of a later release
	case string:
		return appendText(dst, is)
	case []byte:
		return append(base64.StdEncoding.AppendEncode(append(dst, '"'), is), '"')
	case bool:
		return strconv.AppendBool(dst, is)
	case int64:
		return strconv.AppendInt(dst, is, 10)
	case uint32:
		return strconv.AppendUint(dst, uint64(is), 10)
	case uint64:
		return strconv.AppendUint(dst, is, 10)
	}
	panic("wire: JSON for the field " + string(named.FullName())) // a test has all kinds that there are
}

func appendText(dst []byte, s string) []byte {
	special := func(r rune) bool { return r < ' ' || r == '"' || r == '\\' }
	if !utf8.ValidString(s) || strings.ContainsFunc(s, special) {
		quoted, _ := json.Marshal(s) // which takes any string
		return append(dst, quoted...)
	}
	return append(append(append(dst, '"'), s...), '"')
}

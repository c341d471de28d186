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

// DecodeJSON parses a frame from its JSON form. For invalid input it returns a CodeBadRequest
// error, and a frame that has only the request's ID, if that is readable.
func DecodeJSON(text []byte) (*Frame, error) {
	m := dynamicpb.NewMessage(jsonSchema().Messages().ByName("Frame"))
	if err := protojson.Unmarshal(text, m); err != nil {
		reason := strings.TrimLeft(strings.TrimPrefix(err.Error(), "proto:"), " \u00a0") // protojson varies the kind of space between builds
		return frameWithID(text), Errorf(CodeBadRequest, "invalid frame: %s", reason)
	}
	f := new(Frame)
	b, err := proto.Marshal(m)
	if err == nil {
		err = f.UnmarshalVT(b)
	}
	switch {
	case err != nil:
		return frameWithID(text), Errorf(CodeBadRequest, "invalid frame: %v", err)
	case f.Body == nil:
		return f, Errorf(CodeBadRequest, `the frame has no body: add a field such as "hello" or "publish"`)
	}
	return f, nil
}

// frameWithID returns an empty frame with the ID from a JSON text, or with ID 0.
func frameWithID(text []byte) *Frame {
	var f struct{ ID json.Number }
	_ = json.Unmarshal(text, &f)
	id, _ := strconv.ParseUint(f.ID.String(), 10, 64)
	return &Frame{Id: id}
}

// jsonSchema returns the schema with the field and enum names of the JSON form.
var jsonSchema = sync.OnceValue(buildJSONSchema)

func buildJSONSchema() protoreflect.FileDescriptor {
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
		// Nest each enum in its own message, so that short value names cannot collide.
		file.MessageType = append(file.MessageType, &descriptorpb.DescriptorProto{
			Name: proto.String(scope(e.GetName())), EnumType: []*descriptorpb.EnumDescriptorProto{e},
		})
	}
	file.EnumType = nil
	schema, err := protodesc.NewFile(file, nil)
	if err != nil {
		panic("wire: " + err.Error()) // only if the schema violates the linter's naming rules
	}
	return schema
}

// appendJSON appends m, a Frame or a part of one, as JSON to dst.
func appendJSON(dst []byte, m proto.Message) []byte {
	return appendObject(dst, m.ProtoReflect(), jsonSchema().Messages().ByName(m.ProtoReflect().Descriptor().Name()))
}

// appendObject appends m as a JSON object. desc is its descriptor in jsonSchema.
func appendObject(dst []byte, m protoreflect.Message, desc protoreflect.MessageDescriptor) []byte {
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
		dst = appendField(dst, m.Get(f), desc.Fields().Get(i))
	}
	return append(dst, '}')
}

func appendField(dst []byte, v protoreflect.Value, desc protoreflect.FieldDescriptor) []byte {
	if desc.IsMap() {
		return appendMap(dst, v.Map(), desc.MapValue())
	}
	if !desc.IsList() {
		return appendValue(dst, v, desc)
	}
	dst = append(dst, '[')
	for i, all := 0, v.List(); i < all.Len(); i++ {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = appendValue(dst, all.Get(i), desc)
	}
	return append(dst, ']')
}

func appendMap(dst []byte, all protoreflect.Map, desc protoreflect.FieldDescriptor) []byte {
	dst = append(dst, '{')
	begin := len(dst)
	all.Range(func(key protoreflect.MapKey, v protoreflect.Value) bool {
		if len(dst) > begin {
			dst = append(dst, ',')
		}
		dst = appendValue(append(appendText(dst, key.String()), ':'), v, desc)
		return true
	})
	return append(dst, '}')
}

func appendValue(dst []byte, v protoreflect.Value, desc protoreflect.FieldDescriptor) []byte {
	switch x := v.Interface().(type) {
	case protoreflect.Message:
		return appendObject(dst, x, desc.Message())
	case protoreflect.EnumNumber:
		if value := desc.Enum().Values().ByNumber(x); value != nil {
			return append(append(append(dst, '"'), value.Name()...), '"')
		}
		return strconv.AppendInt(dst, int64(x), 10) // a value from a newer release
	case string:
		return appendText(dst, x)
	case []byte:
		return append(base64.StdEncoding.AppendEncode(append(dst, '"'), x), '"')
	case bool:
		return strconv.AppendBool(dst, x)
	case int64:
		return strconv.AppendInt(dst, x, 10)
	case uint32:
		return strconv.AppendUint(dst, uint64(x), 10)
	case uint64:
		return strconv.AppendUint(dst, x, 10)
	}
	panic("wire: JSON for the field " + string(desc.FullName())) // TestJSONHasAllFields covers every type in the schema
}

func appendText(dst []byte, s string) []byte {
	special := func(r rune) bool { return r < ' ' || r == '"' || r == '\\' }
	if !utf8.ValidString(s) || strings.ContainsFunc(s, special) {
		quoted, _ := json.Marshal(s) // strings cannot fail
		return append(dst, quoted...)
	}
	return append(append(append(dst, '"'), s...), '"')
}

package api

import (
	"regexp"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/starling-im/starling/wire"
)

// needed are the fields without which no request means anything that has them. Who may read a room is said
// by who makes it, and by no default.
var needed = []protoreflect.Name{"user", "seq", "role", "reaction", "access", "group"}

// incomplete says what a request lacks, nil if that is nothing.
func incomplete(request protoreflect.Message) error {
	is := request.Descriptor()
	for _, name := range needed {
		f := is.Fields().ByName(name)
		if f == nil || request.Has(f) {
			continue
		}
		which := ""
		if f.Enum() != nil {
			which = ", which must be one of " + values(f.Enum())
		}
		return wire.Errorf(wire.CodeBadRequest, "%s requires %s%s", strings.TrimSuffix(string(is.Name()), "Request"), name, which)
	}
	return nil
}

// values lists those of an enum that say something.
func values(e protoreflect.EnumDescriptor) string {
	var names []string
	for i := 1; i < e.Values().Len(); i++ {
		names = append(names, string(e.Values().Get(i).Name()))
	}
	return strings.Join(names, ", ")
}

// enumLevels is how deep in a request an enum may be.
const enumLevels = 3

// enumField finds in an error of protojson the field whose value is none of its enum.
var enumField = regexp.MustCompile(`invalid value for enum field (\w+):`)

// valuesOf lists what a field may be that is in a message, or in one of its fields, so many levels deep; "" if it
// is not there.
func valuesOf(field string, in protoreflect.MessageDescriptor, levels int) (list string) {
	for i := 0; i < in.Fields().Len() && list == "" && levels > 0; i++ {
		switch f := in.Fields().Get(i); {
		case f.Enum() != nil && f.JSONName() == field:
			return values(f.Enum())
		case f.Message() != nil:
			list = valuesOf(field, f.Message(), levels-1)
		}
	}
	return list
}

package deploy

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/sendcheck"
	"github.com/starling-im/starling/internal/feature/function/cron"
	"github.com/starling-im/starling/internal/feature/function/sandbox"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// The limits of an app's functions.
const (
	// MaxFunctions limits the functions of one app.
	MaxFunctions = 50
	// MaxVersions limits the retained versions of a function, including the active one.
	MaxVersions = 5

	maxNameBytes     = 48
	maxFilenameBytes = 255
	maxHosts         = 32
	maxHostBytes     = 260
	maxRooms         = 32
	maxSchedules     = 16
	maxToolBytes     = 16 << 10 // the exported tool as JSON
	// maxVersionBytes limits a version as JSON, so that a function fits in one answer.
	maxVersionBytes = 40 << 10
	maxSecrets      = 32
	// maxSecretBytes limits the secret values of one function together.
	maxSecretBytes = 16 << 10
)

var (
	// functionName is also valid as the name of a tool in the chat completions API.
	functionName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_-]*$`)
	secretName   = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_.-]{0,63}$`)
	hostName     = regexp.MustCompile(`^(\*\.)?[a-z0-9_]([a-z0-9_-]*[a-z0-9])?(\.[a-z0-9_]([a-z0-9_-]*[a-z0-9])?)*$`)

	// namedTriggers lacks fetch, which is also a common name of helpers.
	namedTriggers = []string{admin.ExportBeforeSend, admin.ExportOnMessage, admin.ExportOnEvent, admin.ExportOnSchedule, admin.ExportOnCall, admin.ExportOnTool}
	triggers      = append(slices.Clone(namedTriggers), admin.ExportFetch)
)

func badRequest(format string, args ...any) error {
	return wire.Errorf(wire.CodeBadRequest, format, args...)
}

func isLine(s string) bool { return utf8.ValidString(s) && !strings.ContainsFunc(s, unicode.IsControl) }

// checkSpec checks everything about a deployment except its code, and returns its settings in canonical form.
func checkSpec(app, name string, spec admin.FunctionSpec) (s settings, err error) {
	switch {
	case len(name) > maxNameBytes || !functionName.MatchString(name):
		return s, badRequest("invalid function name %.80q: must be 1 to %d ASCII letters, digits, '-' or '_', and start with a letter or digit", name, maxNameBytes)
	case len(spec.Filename) > maxFilenameBytes || !isLine(spec.Filename):
		return s, badRequest("invalid file name %.80q: must have at most %d bytes and no control characters", spec.Filename, maxFilenameBytes)
	case len(spec.Source) > 0 && spec.Upload != "":
		return s, badRequest("give either the source or an upload, not both")
	case len(spec.Source) == 0 && spec.Upload == "":
		return s, badRequest("the source of function %q is empty", name)
	case len(spec.Hosts) > maxHosts:
		return s, badRequest("function %q lists %d hosts, but the limit is %d", name, len(spec.Hosts), maxHosts)
	case len(spec.Rooms) > maxRooms:
		return s, badRequest("function %q lists %d room prefixes, but the limit is %d", name, len(spec.Rooms), maxRooms)
	}
	for _, host := range spec.Hosts {
		if !validHost(strings.ToLower(host)) {
			if strings.Contains(host, "@") {
				host = "...@" + host[strings.LastIndex(host, "@")+1:] // it may follow a password
			}
			return s, badRequest("invalid host %.80q: must be HOST, HOST:PORT or *.DOMAIN in ASCII, without a scheme or path", host)
		}
		s.Hosts = append(s.Hosts, strings.ToLower(host))
	}
	for _, prefix := range spec.Rooms {
		if prefix == admin.AllFunctionRooms {
			continue
		}
		if strings.HasSuffix(prefix, "*") {
			return s, badRequest("invalid room prefix %.80q: it is not a pattern, so leave out the '*'", prefix)
		}
		if err := (room.ID{App: app, Room: prefix}).Validate(); err != nil {
			return s, badRequest("invalid room prefix %.80q: %v", prefix, err)
		}
	}
	slices.Sort(s.Hosts)
	s.Hosts, s.Rooms, s.FailClosed = slices.Compact(s.Hosts), slices.Compact(slices.Sorted(slices.Values(spec.Rooms))), spec.FailClosed
	s.FailOpen, s.FailOpenAtSites = spec.FailOpen, spec.FailOpenAtSites
	check := sendcheck.Check{Name: name, Function: true}
	check.Closed, check.Open, check.OpenAtSites = s.FailClosed, s.FailOpen, s.FailOpenAtSites
	return s, cmp.Or(check.Validate(), checkSecrets(spec.Secrets))
}

func validHost(entry string) bool {
	host := entry
	if i := strings.LastIndex(entry, ":"); i > strings.LastIndex(entry, "]") {
		if _, err := strconv.ParseUint(entry[i+1:], 10, 16); err != nil || entry[i+1] == '0' {
			return false
		}
		host = entry[:i]
	}
	if strings.HasPrefix(host, "[") && strings.HasSuffix(host, "]") {
		ip, err := netip.ParseAddr(host[1 : len(host)-1])
		return err == nil && ip.Is6() && ip.Zone() == ""
	}
	return len(entry) <= maxHostBytes && hostName.MatchString(host)
}

// checkSecrets checks the secrets of one function. Its errors never quote a value.
func checkSecrets(secrets map[string]string) error {
	total := 0
	for _, name := range slices.Sorted(maps.Keys(secrets)) {
		if !secretName.MatchString(name) {
			if before, _, ok := strings.Cut(name, "="); ok {
				name = before + "=..."
			}
			return badRequest("invalid secret name %.80q: must be 1 to 64 ASCII letters, digits, '_', '-' or '.', and start with a letter or '_'", name)
		}
		if secrets[name] == "" || !utf8.ValidString(secrets[name]) {
			return badRequest("the value of the secret %q must be UTF-8 text and not empty", name)
		}
		total += len(secrets[name])
	}
	switch {
	case len(secrets) > maxSecrets:
		return wire.Errorf(wire.CodeTooMany, "the function would have %d secrets, but the limit is %d", len(secrets), maxSecrets)
	case total > maxSecretBytes:
		return wire.Errorf(wire.CodeTooLarge, "the function's secrets would have %d bytes together, but the limit is %d", total, maxSecretBytes)
	}
	return nil
}

// inspect fills in what a module exports.
func (p *program) inspect(app string, info sandbox.Info) (err error) {
	p.Exports = slices.DeleteFunc(slices.Clone(triggers), func(t string) bool { return !slices.Contains(info.Exports, t) })
	if len(p.Exports) == 0 {
		return fmt.Errorf("no trigger is exported: export at least one of the functions %s, or export default { fetch }", strings.Join(namedTriggers, ", "))
	}
	for _, trigger := range namedTriggers {
		if i := slices.IndexFunc(info.Exports, func(name string) bool { return strings.EqualFold(name, trigger) }); i >= 0 && !slices.Contains(p.Exports, trigger) {
			return fmt.Errorf("the export %s would never run: name it %s", info.Exports[i], trigger)
		}
	}
	for _, pair := range []struct {
		handler, name, example string
		value                  json.RawMessage
	}{
		{admin.ExportOnSchedule, "schedule", "{cron: '0 9 * * *', room: 'general'}", info.Schedule},
		{admin.ExportOnTool, "tool", "{description: '...', parameters: {type: 'object'}}", info.Tool},
	} {
		switch handled := slices.Contains(p.Exports, pair.handler); {
		case handled && !present(pair.value):
			return fmt.Errorf("%s needs the export %s, such as %s", pair.handler, pair.name, pair.example)
		case !handled && present(pair.value):
			return fmt.Errorf("%s is exported, but the function %s is not", pair.name, pair.handler)
		}
	}
	if present(info.Schedule) {
		if p.Schedules, err = parseSchedules(app, info.Schedule); err != nil {
			return fmt.Errorf("schedule: %w", err)
		}
	}
	if present(info.Tool) {
		if p.Tool, err = parseTool(info.Tool); err != nil {
			return fmt.Errorf("tool: %w", err)
		}
	}
	return nil
}

func present(value json.RawMessage) bool { return len(value) > 0 && string(value) != "null" }

// decodeExport decodes an exported value. shape describes the valid ones.
func decodeExport(value json.RawMessage, into any, shape string) error {
	d := json.NewDecoder(bytes.NewReader(value))
	d.DisallowUnknownFields()
	err := d.Decode(into)
	if err == nil {
		return nil
	}
	if e, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		field := strings.TrimLeft(e.Field, "0123456789.") // parseSchedules puts a single entry into a list
		return fmt.Errorf("%s is a JSON %.20s: must be %s", cmp.Or(field, "the value"), e.Value, shape)
	}
	return fmt.Errorf("%.100s: must be %s", strings.TrimPrefix(err.Error(), "json: "), shape)
}

func parseSchedules(app string, value json.RawMessage) (list []admin.FunctionSchedule, err error) {
	if !bytes.HasPrefix(bytes.TrimSpace(value), []byte("[")) {
		value = slices.Concat([]byte("["), value, []byte("]"))
	}
	if err := decodeExport(value, &list, "an object with the strings cron, room and optionally timezone, or a list of such objects"); err != nil {
		return nil, err
	}
	if len(list) == 0 || len(list) > maxSchedules {
		return nil, fmt.Errorf("the list has %d entries, but must have 1 to %d", len(list), maxSchedules)
	}
	for i, s := range list {
		if _, err := cron.Parse(s.Cron, s.Timezone); err != nil {
			return nil, err
		}
		if s.Room == "" {
			return nil, errors.New("room is required: it holds the state of the runs and receives their messages")
		}
		if err := (room.ID{App: app, Room: s.Room}).Validate(); err != nil {
			return nil, fmt.Errorf("invalid room %.80q: %w", s.Room, err)
		}
		if room.NodesOnly(s.Room) || strings.HasPrefix(s.Room, room.InboxID("")) {
			return nil, fmt.Errorf("invalid room %.80q: functions do not run in inboxes and system rooms", s.Room)
		}
		if slices.Contains(list[:i], s) {
			return nil, fmt.Errorf("%q is listed twice for room %q", s.Cron, s.Room)
		}
	}
	return list, nil
}

func parseTool(value json.RawMessage) (*admin.FunctionTool, error) {
	if len(value) > maxToolBytes {
		return nil, fmt.Errorf("it has %d bytes as JSON, but the limit is %d", len(value), maxToolBytes)
	}
	var tool struct {
		Description string          `json:"description"`
		Parameters  json.RawMessage `json:"parameters"`
		ReadOnly    bool            `json:"readOnly"`
	}
	if err := decodeExport(value, &tool, "an object with description and optionally parameters and readOnly"); err != nil {
		return nil, err
	}
	if strings.TrimSpace(tool.Description) == "" {
		return nil, errors.New("description is required: it tells the model when to call the tool")
	}
	if !present(tool.Parameters) {
		tool.Parameters = json.RawMessage(`{"type":"object","properties":{}}`)
	}
	var schema struct {
		Type       string
		Properties map[string]json.RawMessage
		Required   []string
	}
	if json.Unmarshal(tool.Parameters, &schema) != nil || schema.Type != "object" {
		return nil, errors.New(`parameters must be a JSON Schema with type "object", whose properties is an object and whose required is a list of names`)
	}
	return (*admin.FunctionTool)(&tool), nil
}

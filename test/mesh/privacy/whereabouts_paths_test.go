package privacy_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// The lists in this file excuse a path from carrying a marker. Anything that is new fails the test until
// a markedRoom writes through it, or it is listed here with the reason why it has no room's content.

// fieldsWithoutContent are fields of the server API and of frames, by name or as Message.name.
var fieldsWithoutContent = strings.Fields(strings.Join([]string{
	// IDs and cursors.
	`app room rooms user users members act_as subject asker uploader senders watch client_msg_id message_id after_msg_id
	file_id upload_id trace page_token region device CallFunctionRequest.name ListFunctionFailuresRequest.name
	ReplayFunctionFailuresRequest.name ReplayHookRequest.name SearchMessagesRequest.mentions`,
	// Labels and values of a fixed form. Inboxes have a message's type, and reports their reason.
	`type mime sha256 history_visibility notify time_zone has is after before ReportMessageRequest.reason`,
	// An import makes the same events as SetSetting, ReactToMessage and EndStream.
	`Message.setting Message.reaction Message.reactions Message.stream`,
	// Nodes set these, or they select what to read.
	`Conversation.title Conversation.picture Glimpse.text Glimpse.preview Glimpse.origin
	Detail.file_tags Detail.erased History.records`,
	// Only a backend sets it, which EndStream does through this field.
	`StreamInfo.data`,
	// Ciphertext, credentials and padding. A Query's operations are checked one by one.
	`Detail.mls Hello.token Hello.resume Hello.agent Refresh.token Ping.padding Query.what Query.args`,
}, " "))

// methodsWithoutContent name rooms, but take the app's own settings.
var methodsWithoutContent = strings.Fields(`DeployFunction SetHook UpdateApp`)

// framesWithoutContent come from nodes or operators, and carry only what the other frames have brought.
var framesWithoutContent = strings.Fields(`welcome error ack followed events page answer goaway signals pong pending
	expiring refreshed appended delta list_update copy parts propose compression aggregate`)

// argumentsWithoutContent are IDs, cursors, labels and values of a fixed form, by name or as OPERATION/name.
// An incoming webhook's name and avatar are settings of the app, like a bot's.
var argumentsWithoutContent = strings.Fields(`App Room Rooms User Users Uploader FileID ID Devices Call Replace
	After From Cursor TimeZone Role Approve SHA256 Type reports.add/Reason rooms.show/Name team.channels.set/Name
	functions.call/Name functions.failures/Name functions.replay/Name hooks.replay/Name
	rooms.webhooks.create/Name rooms.webhooks.create/Avatar rooms.webhooks.create/Format calls.group/Request`)

// roomlessOperations are those of users and backends that name no room. What they store belongs to
// an app or to a user's inbox. A report's outcome is the moderator's record.
var roomlessOperations = strings.Fields(`apps.admins apps.admins.add apps.admins.remove apps.keys apps.set apps.show
	apps.usage audit bots bots.budget bots.delete bots.put bots.show bots.test channels e2ee.backup e2ee.backup.create
	e2ee.backup.delete e2ee.backup.update e2ee.devices e2ee.register e2ee.revoke functions functions.delete
	functions.deploy functions.logs functions.rollback functions.secrets.delete functions.secrets.put functions.show
	functions.upload hooks hooks.delete hooks.entries hooks.put hooks.secret hooks.test knowledge knowledge.add
	knowledge.embed knowledge.model knowledge.model.set knowledge.remove knowledge.search knowledge.sources
	messages.saved nodes.nearest push.config push.configure push.devices push.key push.preferences push.preferences.set
	push.register push.results push.test push.unregister reports reports.close rooms rooms.find rooms.involving
	rooms.missing rooms.reach signins signins.end signins.invite team.suspend team.users users.avatar.set users.block
	users.blocks users.disconnect users.forget users.home users.home.set users.list users.online users.profiles
	signins.address.import signins.mail team.admins.add team.admins.remove team.invitations
	team.external team.external.set users.external users.external.import users.external.set
	users.set users.suspend users.suspended users.unblock`)

// checkEveryPathMarked fails for each field that could carry a room's content, and has had no marker.
func (w *whereabouts) checkEveryPathMarked() {
	simcluster.CheckClassified(w.T) // it fails for a new method that names no room
	for name, method := range simcluster.APISchema() {
		if namesRoom(method.Input()) && !slices.Contains(methodsWithoutContent, name) {
			w.checkMarked(method.Input())
		}
	}
	bodies := new(wire.Frame).ProtoReflect().Descriptor().Oneofs().ByName("body").Fields()
	for i := range bodies.Len() {
		if body := bodies.Get(i); !slices.Contains(framesWithoutContent, string(body.Name())) {
			w.checkMarked(body.Message())
		}
	}
	arguments := w.textArguments()
	for _, op := range admin.Specs() {
		if p := op.Permission; max(p.Guest, p.User, p.Server) > admin.ReachNone {
			w.checkArgumentsMarked(op.Name, arguments[op.Name])
		}
	}
}

func (w *whereabouts) checkMarked(m protoreflect.MessageDescriptor) {
	for i := range m.Fields().Len() {
		f := m.Fields().Get(i)
		isText := f.Kind() == protoreflect.StringKind || f.Kind() == protoreflect.BytesKind || f.Message() != nil
		switch {
		case slices.Contains(fieldsWithoutContent, string(f.Name())):
		case slices.Contains(fieldsWithoutContent, string(m.Name()+"."+f.Name())):
		case hasFields(f):
			w.checkMarked(f.Message())
		case isText && !w.markedFields[f.FullName()]:
			w.T.Errorf("write a marker through %s in markedRoom, or add it to fieldsWithoutContent", f.FullName())
		}
	}
}

func (w *whereabouts) checkArgumentsMarked(op string, arguments []string) {
	if !slices.Contains(arguments, "Room") && !slices.Contains(arguments, "Rooms") {
		if !slices.Contains(roomlessOperations, op) {
			w.T.Errorf("add %s to roomlessOperations if it takes no room's content", op)
		}
		return
	}
	for _, name := range arguments {
		excused := slices.Contains(argumentsWithoutContent, name) || slices.Contains(argumentsWithoutContent, op+"/"+name)
		if !excused && !w.markedArguments[op+" "+name] {
			w.T.Errorf("write a marker through %s of %s in markedRoom, or add it to argumentsWithoutContent", name, op)
		}
	}
}

// textArguments returns the arguments of each operation that are not numbers or flags. It reads the
// source, because admin.Specs has no types.
func (w *whereabouts) textArguments() map[string][]string {
	names, err := filepath.Glob(filepath.Join(simcluster.RepoRoot, "api/admin/*.go"))
	ok(w.T, err)
	typeOf, fieldsOf := map[string]string{}, map[string][]string{}
	for _, name := range names {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		ok(w.T, err)
		for node := range ast.Preorder(file) {
			switch node := node.(type) {
			case *ast.TypeSpec:
				fieldsOf[node.Name.Name] = textFields(node.Type)
			case *ast.CallExpr:
				if define, ok := node.Fun.(*ast.IndexListExpr); ok && types.ExprString(define.X) == "Define" {
					typeOf[operationName(node.Args[0])] = types.ExprString(define.Indices[0])
				}
			}
		}
	}
	arguments := map[string][]string{}
	for op, name := range typeOf {
		arguments[op] = fieldsOf[name]
	}
	return arguments
}

func textFields(definition ast.Expr) (names []string) {
	fields, isStruct := definition.(*ast.StructType)
	if !isStruct {
		return nil
	}
	for _, field := range fields.Fields.List {
		if kind := strings.Trim(types.ExprString(field.Type), "*u0123456789"); kind == "int" || kind == "bool" {
			continue
		}
		for _, name := range field.Names {
			names = append(names, name.Name)
		}
	}
	return names
}

// operationName returns the first string in a Spec, which is its Name.
func operationName(spec ast.Expr) string {
	for node := range ast.Preorder(spec) {
		if text, ok := node.(*ast.BasicLit); ok {
			return strings.Trim(text.Value, `"`)
		}
	}
	return ""
}

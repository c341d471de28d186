package privacy_test

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/feature/bot/llm/llmtest"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A markedRoom writes markers into one room, as mira, through every path that accepts text. In a
// request, @name is the marker of that name, and ROOM and SEQ are the room and one of her messages.
type markedRoom struct {
	*whereabouts
	tag, name string
	vars      map[string]string
	refused   []string // the requests that failed, with their errors
}

var markerName = regexp.MustCompile(`@[a-z]+|\b[A-Z]{3,}\b`)

func (r *markedRoom) expand(text string) string {
	return markerName.ReplaceAllStringFunc(text, func(word string) string {
		name, isMarker := strings.CutPrefix(word, "@")
		if isMarker {
			r.written[name] = true
			return "zqmsg" + r.tag + name + "qz"
		}
		if value, ok := r.vars[word]; ok {
			return value
		}
		return word
	})
}

// call calls a method of the server API, and returns the fields of its response.
func (r *markedRoom) call(method, request string) (fields map[string]any) {
	request = r.expand(request)
	message := dynamicpb.NewMessage(simcluster.APISchema()[method].Input())
	ok(r.T, protojson.Unmarshal([]byte(request), message))
	noteMarkedFields(message, r.markedFields)
	response, succeeded := r.Try(method, request)
	if !succeeded || strings.Contains(response, `"error"`) {
		r.refused = append(r.refused, method+": "+response)
		return nil
	}
	ok(r.T, json.Unmarshal([]byte(response), &fields))
	return fields
}

// keep sets a variable to a field of a response, unless the request failed.
func (r *markedRoom) keep(variable, field string, response map[string]any) {
	if value, ok := response[field]; ok {
		r.vars[variable] = fmt.Sprint(value)
	}
}

// send sends a frame on mira's session.
func (r *markedRoom) send(frame string) *wire.Frame {
	f := new(wire.Frame)
	ok(r.T, protojson.Unmarshal([]byte(r.expand(frame)), f))
	noteMarkedFields(f.ProtoReflect(), r.markedFields)
	if publish := f.GetPublish(); publish != nil {
		r.sends++
		publish.ClientMsgId = fmt.Sprint("frame-", r.sends)
	}
	answer := r.session.Ask(f)
	if answer.GetError() != nil {
		r.refused = append(r.refused, fmt.Sprintf("%.30s: %v", frame, answer.GetError()))
	}
	return answer
}

// operate calls an operation on mira's session. Its arguments are JSON with the names of their fields.
func operate[A, R any](r *markedRoom, op admin.Op[A, R], arguments string) (result R) {
	arguments = r.expand(arguments)
	var args A
	var fields map[string]json.RawMessage
	ok(r.T, json.Unmarshal([]byte(arguments), &args))
	ok(r.T, json.Unmarshal([]byte(arguments), &fields))
	for name, value := range fields {
		if simcluster.MarkerText.Match(value) {
			r.markedArguments[op.Name+" "+name] = true
		}
	}
	answer := r.session.Ask(simcluster.QueryFrame(op.Query(args)))
	if answer.GetError() != nil {
		r.refused = append(r.refused, fmt.Sprintf("%s: %v", op.Name, answer.GetError()))
		return result
	}
	result, err := op.Decode(answer.GetAnswer().GetJson())
	ok(r.T, err)
	return result
}

func (r *markedRoom) request(method, path, body string) {
	request, err := http.NewRequestWithContext(r.T.Context(), method, r.API.URL+path, strings.NewReader(r.expand(body)))
	ok(r.T, err)
	response, err := r.API.HTTP.Do(request)
	ok(r.T, err)
	if ok(r.T, response.Body.Close()); response.StatusCode >= http.StatusMultipleChoices {
		r.refused = append(r.refused, fmt.Sprintf("%s %.12s: %s", method, path, response.Status))
	}
}

// create creates a group room, whose oldest message is imported.
func (r *markedRoom) create() {
	r.vars["PAST"] = time.Now().Add(-time.Minute).UTC().Format(time.RFC3339)
	r.call("CreateRoom", `{"room":"ROOM","access":"ACCESS_GROUP","actAs":"mira","time":"PAST"}`)
	r.call("CreateRoom", `{"room":"ROOM-annex","access":"ACCESS_MEMBERS","actAs":"mira","members":["odo"],
		"settings":{"title":"@firsttitle"}}`)
}

func (r *markedRoom) writeImports() {
	r.call("ImportMessages", `{"room":"ROOM","messages":[{"user":"mira","time":"PAST","clientMsgId":"old",
		"content":"@import","metadata":{"k":"@importmeta"},
		"attachments":[{"fileId":"FILE","name":"@importfile","size":1}]}]}`)
}

func (r *markedRoom) writeFiles() {
	content := r.expand("a file with @file")
	r.vars["SIZE"], r.vars["HASH"] = fmt.Sprint(len(content)), fmt.Sprintf("%x", sha256.Sum256([]byte(content)))
	upload := r.call("BeginUpload", `{"room":"ROOM","name":"@upload.txt","size":SIZE,"sha256":"HASH"}`)
	if r.keep("FILE", "fileId", upload); upload != nil {
		r.request(http.MethodPut, upload["url"].(string), content)
	}
	content = r.expand("a file with @unsent")
	arguments := fmt.Sprintf(`{"Room":"ROOM","Name":"@upload.txt","Size":%d,"SHA256":"%x"}`,
		len(content), sha256.Sum256([]byte(content)))
	if unsent := operate(r, admin.BeginUpload, arguments); unsent.URL != "" {
		r.request(http.MethodPut, unsent.URL, content)
	}
}

func (r *markedRoom) writeThroughAPI() {
	r.keep("SEQ", "seq", r.call("SendMessage", `{"room":"ROOM","actAs":"mira","content":"@content",
		"mentions":{"users":["odo"]},"metadata":{"@metakey":"@meta"},
		"attachments":[{"fileId":"FILE","name":"@filename","mime":"text/plain","size":SIZE}]}`))
	r.call("EditMessage", `{"room":"ROOM","actAs":"mira","seq":SEQ,"content":"@edit LINK","metadata":{"k":"@editmeta"}}`)
	r.call("ReactToMessage", `{"room":"ROOM","actAs":"mira","seq":SEQ,"reaction":"@reaction"}`)
	r.call("FollowThread", `{"user":"odo","room":"ROOM","thread":SEQ}`)
	r.call("SendMessage", `{"room":"ROOM","actAs":"mira","thread":SEQ,"content":"@reply","mentions":{"users":["odo"]}}`)
	r.call("BroadcastMessage", `{"rooms":["ROOM"],"message":{"actAs":"mira","content":"@broadcast"}}`)
	r.call("SendMessage", `{"room":"ROOM","actAs":"mira","content":"@noted"}`)
	r.call("SetSetting", `{"room":"ROOM","actAs":"mira","name":"title","value":"@title"}`)
	r.call("SetSetting", `{"room":"ROOM","actAs":"mira","name":"picture","value":"@picture"}`)
	r.call("SetSetting", `{"room":"ROOM","actAs":"mira","name":"@settingname","value":"@setting"}`)
	r.call("InviteMember", `{"room":"ROOM","user":"ida","actAs":"mira"}`)
	r.call("SetMemberMetadata", `{"room":"ROOM","user":"mira","actAs":"mira","metadata":{"nickname":"@member"}}`)
	r.call("ScheduleMessage", `{"message":{"room":"ROOM","actAs":"mira","content":"@scheduled"},
		"time":"2000-06-01T00:00:00Z"}`)

	r.keep("STREAM", "seq", r.call("OpenStream", `{"room":"ROOM","actAs":"mira","metadata":{"k":"@streammeta"}}`))
	r.call("AppendStream", `{"room":"ROOM","actAs":"mira","seq":STREAM,"text":"@delta","reasoning":"@thought"}`)
	r.call("EndStream", `{"room":"ROOM","actAs":"mira","seq":STREAM,"content":"@delta @stream",
		"reasoning":"@thought @reasoning"}`)
	r.keep("STREAM", "seq", r.call("OpenStream", `{"room":"ROOM","subject":"mira"}`))
	r.call("EndStream", `{"room":"ROOM","seq":STREAM,"content":"about mira","data":"{\"k\":\"@data\"}"}`)
	r.call("CallFunction", `{"name":"notes","room":"ROOM","actAs":"mira","input":"\"@call\""}`)
	r.call("SearchMessages", `{"room":"ROOM","query":"@search"}`)
}

func (r *markedRoom) writeThroughFrames() {
	r.send(`{"publish":{"room":"ROOM","kind":"KIND_MESSAGE","content":"@frame","detail":{"metadata":"{\"k\":\"@framemeta\"}",
		"attachments":"[{\"file_id\":\"FILE\",\"name\":\"@framefile\",\"mime\":\"text/plain\",\"size\":SIZE}]"}}}`)
	r.send(`{"publish":{"room":"ROOM","kind":"KIND_ACTION","content":"@accepted","ack":"ACK_LEVEL_ACCEPTED"}}`)
	time.Sleep(time.Second) // a later send must not overtake it
	r.send(`{"publish":{"room":"ROOM","kind":"KIND_REACT","detail":{"targetSeq":SEQ,"key":"@framereaction"}}}`)
	r.send(`{"publish":{"room":"inbox/mira","kind":"KIND_LATER","content":"@acceptedlater","ack":"ACK_LEVEL_ACCEPTED",
		"detail":{"untilMs":959817600000,"conversation":{"room":"ROOM"}}}}`)
	r.send(`{"signal":{"room":"ROOM","live":"@live"}}`)
	opened := r.send(`{"publish":{"room":"ROOM","kind":"KIND_MESSAGE","detail":{"stream":{"state":"STREAM_STATE_OPEN"}}}}`)
	if ack := opened.GetAck(); ack != nil {
		r.vars["STREAM"] = fmt.Sprint(ack.Seq)
	}
	r.send(`{"append":{"room":"ROOM","seq":STREAM,"text":"@append","reasoning":"@appendthought"}}`)
	r.send(`{"publish":{"room":"ROOM","kind":"KIND_EDIT","content":"@append","detail":{"targetSeq":STREAM,
		"stream":{"state":"STREAM_STATE_DONE","reasoning":"@appendthought"}}}}`)
}

func (r *markedRoom) writeThroughOperations() {
	operate(r, admin.SaveMessage, `{"Room":"ROOM","Seq":SEQ}`)
	operate(r, admin.LinkPreview, `{"Room":"ROOM","Seq":SEQ,"Link":"LINK"}`)
	operate(r, admin.SearchMessages, `{"Room":"ROOM","Query":"@search"}`)
	operate(r, admin.CallFunction, `{"Room":"ROOM","Name":"notes","ID":"call","Input":"\"@call\""}`)
	operate(r, admin.TeamSetChannel, `{"Room":"ROOM-annex","Name":"topic","Value":"@topic"}`)
	if room.Parties(r.name) != nil {
		operate(r, admin.SyncCall, `{"Room":"ROOM",
			"Request":{"action":"start","device":"a","signal":"@signal","signal_id":1}}`)
	}
	hook := operate(r, admin.CreateIncomingWebhook, `{"Room":"ROOM","Name":"Alerts"}`)
	if hook.Path != "" {
		r.request(http.MethodPost, hook.Path, `{"text":"@posted"}`)
	}
	r.request(http.MethodPost, "/functions/demo/notes/"+r.name, "@fetched")
}

// writeCopies runs the features that copy a message to another room. The room shed is unrestricted.
func (r *markedRoom) writeCopies() {
	r.call("SendMessage", `{"room":"shed","actAs":"odo","forward":{"room":"ROOM","seq":SEQ}}`)
	r.call("SendMessage", `{"room":"shed","actAs":"mira","attachments":[{"fileId":"FILE","name":"copy.txt","size":SIZE}]}`)
	r.call("ReportMessage", `{"room":"ROOM","seq":SEQ,"actAs":"odo","reason":"spam","note":"@note","text":"@claim"}`)
	operate(r, admin.AddReport, `{"Room":"ROOM","Seq":SEQ,"Reason":"spam","Note":"@note","Text":"@claim"}`)
	r.Model.Enqueue(llmtest.Reply{Text: r.expand("@answer")})
	r.call("SendMessage", `{"room":"ROOM","actAs":"mira","content":"@question","mentions":{"users":["clerk"]}}`)
	time.Sleep(3 * time.Second)
	r.call("SendMessage", `{"room":"ROOM","actAs":"mira","content":"@preview"}`)
}

func (r *markedRoom) writeAll() {
	r.vars["LINK"] = r.expand("https://news.test/@link")
	r.writeFiles()
	r.writeImports()
	r.Try("AddMembers", r.expand(`{"room":"ROOM","users":["odo","clerk"]}`))
	r.writeThroughAPI()
	r.writeThroughFrames()
	r.writeThroughOperations()
	r.writeCopies()
}

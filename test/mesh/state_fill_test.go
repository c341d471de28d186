package mesh_test

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"image"
	"image/png"
	"net/http"
	"strings"
	"time"

	"github.com/starling-im/starling/internal/feature/bot/llm"
	"github.com/starling-im/starling/internal/feature/bot/llm/llmtest"
	push "github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/feature/push/pushtest"
)

// fill creates every kind of state that the API can create, and runs every feature over it.
func (w *stateWorld) fill() {
	w.t.Helper()
	checkClassified(w.t)
	w.vars["ttl"], w.vars["trace"] = fmt.Sprint(w.ttl), strings.Repeat("ab", 16)
	w.fillApp()
	w.fillFeatures()
	w.fillUsers()
	w.fillRooms()
	w.fillMessages()
	w.fillCopies()
	time.Sleep(15 * time.Second) // for inboxes, webhooks and push
	for method, c := range apiCalls {
		if (c.kind == fills || c.kind == fillsContent) && len(w.requests[method]) == 0 {
			w.t.Errorf("stateWorld.fill does not call %s", method)
		}
	}
}

func (w *stateWorld) fillApp() {
	w.call("CreateApp", `{"app":"second"}`)
	w.call("UpdateApp", `{"app":"demo","settings":{"editS":86400,"keepMessages":100000,"guests":true,"chatPage":true,"reservedRooms":"staff/*"},"quota":{"connections":5000}}`)
	w.call("CreateKey", `{"app":"demo","keyId":"demo-reader","scopes":["read"]}`)
	w.call("CreateKey", `{"app":"demo","keyId":"demo-retired"}`)
	w.call("DeleteKey", `{"app":"demo","keyId":"demo-retired"}`)
	w.call("SetRule", `{"app":"demo","rule":{"pattern":"local/*","homes":["<region>"]}}`)
	w.call("SetIssuer", `{"app":"demo","issuer":{"issuer":"https://login.test","jwksUri":"https://login.test/keys","audiences":["chat"]}}`)
	w.call("CreateRoom", `{"room":"closed","access":"ACCESS_OPEN"}`)
	w.call("DeleteRoom", `{"room":"closed"}`)
	for w.call("EraseUser", `{"user":"former"}`)["done"] != "true" {
		time.Sleep(time.Second)
	}
	w.call("CreateInvitation", `{"user":"mira","origin":"https://chat.test"}`)
	w.call("DisconnectUser", `{"user":"troll"}`)
	w.call("SuspendUser", `{"user":"troll"}`)
	w.call("SuspendUser", `{"user":"mira","reason":"$user.suspension"}`)
	w.call("SuspendUser", `{"user":"mira","undo":true}`)
}

// notesFunction copies messages to all the places that a function can write to.
const notesFunction = `
export async function onMessage(message, ctx) {
  const text = JSON.stringify([message.type, message.content, message.detail])
  console.log(text)
  if (message.content.startsWith('fail')) throw new Error(text)
  if (message.content.startsWith('echo')) await ctx.send(message.content)
  await ctx.state.set(message.content.startsWith('note') ? 'note' : 'last', text)
}
export async function onCall(input, ctx) {
  if (input) await ctx.state.delete('last')
  return input ?? await ctx.state.get('note')
}`

func (w *stateWorld) fillFeatures() {
	w.call("SetHook", `{"hook":{"name":"events","kind":"HOOK_KIND_WEBHOOK","url":"https://backend.test/events?$app.hook"}}`)
	w.call("RotateHookSecret", `{"name":"events"}`)
	w.call("SetHook", `{"hook":{"name":"words","kind":"HOOK_KIND_FILTER","words":["darn"],"mask":true}}`)
	w.call("ConfigurePush", `{"webpush":{"subject":%q}}`, pushtest.Subject)
	w.call("SetEmbeddingModel", `{"url":%q,"model":"embedder"}`, llmtest.URL)
	w.call("AddDocuments", `{"knowledgeBase":"faq","documents":[{"source":"$app.source","text":"The opening hours are $app.document"}]}`)
	w.call("SetBot", `{"bot":{"name":"clerk","url":%q,"model":"m","system":"$app.prompt","key":"$app.key","knowledge":["faq"],"contextTokens":32000,
		"requestHeaders":{"api-key":"$app.key"},"tools":[{"name":"chat","type":"mcp","url":"starling://room"}]}}`, llmtest.URL)
	for _, source := range []string{notesFunction, "export function onCall() {}"} {
		for w.call("DeployFunction", `{"name":"notes","filename":"notes.js","source":%q,"rooms":["team"]}`, source)["running"] == "true" {
			time.Sleep(time.Second)
		}
	}
	w.call("RollbackFunction", `{"name":"notes","version":1}`)
	w.call("SetFunctionSecret", `{"name":"notes","secret":"TOKEN","value":"$app.secret"}`)
	time.Sleep(15 * time.Second) // a new filter makes senders retry for a while
}

func (w *stateWorld) fillUsers() {
	w.call("UpdateProfile", `{"user":"mira","name":"$user.name","avatar":"https://pictures.test/$user.avatar","fields":{"$user.field":"$user.value"}}`)
	w.call("UpdateProfile", `{"user":"odo","name":"$app.name"}`)
	var avatar bytes.Buffer
	ok(w.t, png.Encode(&avatar, image.NewGray(image.Rect(0, 0, 8, 8))))
	w.call("SetAvatar", `{"user":"odo","image":%q}`, base64.StdEncoding.EncodeToString(avatar.Bytes()))
	d := w.providers.NewDevice(push.WebPush)
	w.call("RegisterPushDevice", `{"user":"odo","device":"laptop","provider":"webpush","address":%q,"p256dh":%q,"auth":%q}`, d.Address, d.P256dh, d.Auth)
	w.call("SetPushPreferences", `{"user":"mira","level":"mentions","quietHours":{"start":"21:00","end":"22:00","timeZone":"Asia/Tokyo"}}`)
	w.call("RegisterPushDevice", `{"user":"mira","device":"$user.device","provider":"other","address":"$user.address"}`)
	w.call("BlockUser", `{"user":"mira","other":"troll"}`)
	w.call("SetUserHomes", `{"users":["traveler"],"home":"fra"}`)
	w.call("HidePresence", `{"user":"mira"}`)
	w.call("BroadcastMessage", `{"rooms":["dm/4/mira/odo"],"message":{"actAs":"mira","content":"$user.direct"}}`)
}

func (w *stateWorld) fillRooms() {
	past := time.Now().Add(-time.Second).UTC().Format(time.RFC3339)
	w.call("CreateRoom", `{"room":"team","access":"ACCESS_GROUP","actAs":"mira","time":%q}`, past)
	w.call("ImportMessages", `{"room":"team","messages":[{"user":"mira","time":%q,"clientMsgId":"old","ttlS":<ttl>,
		"type":"$msg.importtype","content":"$msg.import","metadata":{"k":"$msg.importmeta"}}]}`, past)
	w.call("CreateRoom", `{"room":"shed","access":"ACCESS_GROUP","actAs":"mira","members":["odo"],"settings":{"title":"$user.title"}}`)
	w.call("AddMember", `{"room":"team","user":"odo"}`)
	w.call("AddMembers", `{"room":"team","users":["ben","clerk","sdkbot","noisy"]}`)
	w.call("SetRole", `{"room":"team","user":"odo","role":"ROLE_ADMIN"}`)
	w.call("MuteMember", `{"room":"team","user":"noisy","until":"2100-01-01T00:00:00Z"}`)
	w.call("BanMember", `{"room":"team","user":"troll"}`)
	for _, s := range [][2]string{{"title", "$room.oldtitle"}, {"title", "$room.title"}, {"picture", "$room.picture"}, {"$room.settingname", "$room.setting"}} {
		w.call("SetSetting", `{"room":"team","actAs":"mira","name":%q,"value":%q}`, s[0], s[1])
	}
	w.call("InviteMember", `{"room":"team","user":"ida","actAs":"mira"}`)
	w.call("SetMemberMetadata", `{"room":"team","user":"mira","actAs":"mira","metadata":{"nickname":"$room.member"}}`)
	w.call("RecallMessage", `{"room":"shed","seq":%s}`, w.call("SendMessage", `{"room":"shed","actAs":"odo","content":"oops"}`)["seq"])
	w.call("SendMessage", `{"room":"shed","actAs":"odo","content":"$app.bystander"}`)
}

// miraSays sends a text to the room team, and returns its seq.
func (w *stateWorld) miraSays(text string) string {
	return w.call("SendMessage", `{"room":"team","actAs":"mira","ttlS":<ttl>,"content":%q}`, text)["seq"]
}

// uploadText uploads a file to the room team, and returns its ID and size.
func (w *stateWorld) uploadText(name, content string) (id string, size int) {
	content = w.expand(content)
	upload := w.call("BeginUpload", `{"room":"team","name":%q,"size":%d,"sha256":"%x"}`, name, len(content), sha256.Sum256([]byte(content)))
	if status, body := w.fetch(http.MethodPut, upload["url"], content, nil); status >= http.StatusMultipleChoices {
		w.t.Fatalf("uploading: %d %s", status, body)
	}
	return upload["fileId"], len(content)
}

func (w *stateWorld) fillMessages() {
	id, size := w.uploadText("$msg.upload", "a file that is the whole message")
	w.call("SendMessage", `{"room":"team","actAs":"mira","ttlS":<ttl>,"type":"file","content":%q}`,
		fmt.Sprintf(`{"file_id":%q,"name":"$msg.upload","size":%d,"mime":"text/plain"}`, id, size))
	w.vars["file"], size = w.uploadText("renamed.txt", "a file with $msg.file")
	w.vars["message"] = w.call("SendMessage", `{"room":"team","actAs":"mira","ttlS":<ttl>,"trace":"<trace>","clientMsgId":"$msg.id",
		"type":"text/$msg.type","content":"$msg.content","mentions":{"users":["odo","$msg.mention"]},"metadata":{"$msg.metakey":"$msg.meta"},
		"attachments":[{"fileId":"<file>","name":"$msg.filename","mime":"text/$msg.mime","size":%d}]}`, size)["seq"]
	w.call("EditMessage", `{"room":"team","actAs":"mira","seq":<message>,"content":"$msg.edit","metadata":{"k":"$msg.editmeta"}}`)
	w.call("ReactToMessage", `{"room":"team","actAs":"mira","seq":<message>,"reaction":"$msg.reaction"}`)
	w.call("PinMessage", `{"room":"team","seq":<message>}`)
	w.call("FollowThread", `{"user":"odo","room":"team","thread":<message>}`)
	w.call("MarkThreadRead", `{"user":"odo","room":"team","thread":<message>}`)
	w.call("SendMessage", `{"room":"team","actAs":"mira","ttlS":<ttl>,"thread":<message>,"kind":"KIND_ACTION","content":"$msg.thread"}`)
	w.call("SendMessage", `{"room":"team","actAs":"odo","replyTo":<message>,"content":"I agree"}`)
	w.call("UpdateConversation", `{"user":"odo","room":"team","readSeq":<message>,"pinned":true}`)
	w.call("UpdateConversation", `{"user":"odo","room":"shed","archived":true,"notify":"mentions","mutedUntil":"2100-01-01T00:00:00Z"}`)
	w.call("ScheduleMessage", `{"message":{"room":"team","actAs":"mira","content":"$room.scheduled"},"time":%q}`, time.Now().AddDate(0, 6, 0).UTC().Format(time.RFC3339))

	w.vars["stream"] = w.call("OpenStream", `{"room":"team","actAs":"mira","ttlS":<ttl>,"type":"$msg.streamtype","metadata":{"k":"$msg.streammeta"}}`)["seq"]
	w.call("AppendStream", `{"room":"team","actAs":"mira","seq":<stream>,"text":"$msg.delta","reasoning":"$msg.thought"}`)
	w.call("EndStream", `{"room":"team","actAs":"mira","seq":<stream>,"content":"$msg.delta $msg.stream","reasoning":"$msg.thought $msg.reasoning"}`)
}

// fillCopies runs the features that copy messages.
func (w *stateWorld) fillCopies() {
	forward := func(user, room, seq string) string {
		return w.call("SendMessage", `{"room":"shed","actAs":%q,"forward":{"room":%q,"seq":%s}}`, user, room, seq)["seq"]
	}
	report := func(room, seq string) string {
		return w.call("ReportMessage", `{"room":%q,"seq":%s,"actAs":"odo","reason":"spam"}`, room, seq)["reportId"]
	}
	forward("odo", "shed", forward("odo", "team", w.miraSays("$msg.forwarded")))
	report("team", w.miraSays("$msg.reported"))
	w.call("CloseReport", `{"reportId":%s,"outcome":"$user.outcome"}`, report("team", w.miraSays("$msg.judged")))
	w.call("ReportMessage", `{"room":"shed","seq":%s,"actAs":"mira","reason":"$user.reason","note":"$user.note"}`,
		w.call("SendMessage", `{"room":"shed","actAs":"odo","content":"buy now"}`)["seq"])
	for _, text := range []string{"fail $msg.failure", "echo $msg.echoed", "note $msg.noted", "$msg.quoted"} {
		w.miraSays(text)
	}
	time.Sleep(5 * time.Second) // the function gives up on the first

	question := w.miraSays("a question for an SDK bot")
	seq := w.call("OpenStream", `{"room":"team","actAs":"sdkbot","replyTo":%s,"clientMsgId":"answer-%[1]s"}`, question)["seq"]
	w.call("EndStream", `{"room":"team","actAs":"sdkbot","seq":%s,"content":"$room.sdkanswer"}`, seq)
	seq = w.call("OpenStream", `{"room":"team","subject":"mira"}`)["seq"]
	w.call("EndStream", `{"room":"team","seq":%s,"content":"about mira","data":"{\"k\":\"$room.data\"}"}`, seq)
	answer := w.askClerk("mira", "$room.answer")
	forward("odo", "shed", forward("mira", "team", answer))
	report("team", answer)
	w.vars["answer"] = w.askClerk("odo", "She wrote $msg.quoted")

	w.miraSays("$msg.preview")
	time.Sleep(2 * time.Second)
	w.call("RemoveMember", `{"room":"team","user":"ben"}`)
	w.call("CallFunction", `{"name":"notes","room":"team","actAs":"mira","input":"\"$room.call\""}`)
}

// askClerk makes the bot read the room's history and then answer with a text. It returns the answer's seq.
func (w *stateWorld) askClerk(user, text string) string {
	w.model.Enqueue(llmtest.Reply{ToolCalls: []llm.ToolCall{{ID: "c1", Name: "chat_read_history", Arguments: `{"limit":50}`}}}, llmtest.Reply{Text: w.expand(text)})
	var question int
	_, _ = fmt.Sscan(w.call("SendMessage", `{"room":"team","actAs":%q,"content":"@clerk what are the hours, and what did I miss?"}`, user)["seq"], &question)
	time.Sleep(5 * time.Second)
	if prompt := w.lastPrompt(); !strings.Contains(prompt[len(prompt)-1], w.expand("$msg.editmeta")) {
		w.t.Fatalf("the bot has not read the history: %q", prompt)
	}
	return fmt.Sprint(question + 1)
}

package importer

import (
	"fmt"
	"slices"
	"strings"
)

// synonyms lists, for each key, the names that other systems and the server API use for it,
// without "_" and "-". They only improve messages: a synonym can mean something else in the source.
var synonyms = map[string][]string{
	"room":               {"channel", "channelid", "roomid", "chat", "chatid", "conversationid"},
	"user":               {"author", "sender", "username", "userid", "senderid", "authorid", "nick", "actas"},
	"text":               {"content", "body", "message", "msg", "value"},
	"ts":                 {"time", "timestamp", "date", "datetime", "createdat", "createat", "sentat"},
	"client_msg_id":      {"clientmsgid", "id", "messageid", "uuid"},
	"detail":             {"details"},
	"detail.reply_to":    {"replyto", "inreplyto", "replytoid", "replytomessageid"},
	"detail.thread":      {"thread", "threadts", "threadid", "parentid", "rootid"},
	"detail.target_seq":  {"targetseq", "target"},
	"detail.upto_seq":    {"uptoseq", "upto"},
	"detail.key":         {"key", "emoji", "reaction"},
	"detail.subject":     {"subject"},
	"detail.role":        {"role"},
	"detail.mentions":    {"mentions"},
	"detail.metadata":    {"metadata", "extradata", "customdata"},
	"detail.attachments": {"attachments", "files"},
	"detail.undo":        {"undo"},
	"detail.silent":      {"silent"},
	"detail.ttl_s":       {"ttls", "ttl"},
	"detail.until_ms":    {"untilms", "until"},
}

var separators = strings.NewReplacer("_", "", "-", "")

// intendedKey returns the key that an unknown key probably stands for, or "".
func intendedKey(unknown string) string {
	name := separators.Replace(strings.TrimPrefix(unknown, "detail."))
	for key, names := range synonyms {
		if slices.Contains(names, name) {
			return key
		}
	}
	return ""
}

// keyAdvice says how to import the value of an unknown key, or returns "".
func keyAdvice(unknown string) string {
	key := intendedKey(unknown)
	if inner, nested := strings.CutPrefix(key, "detail."); nested {
		return fmt.Sprintf(`write %q as "detail":{%q:...}`, unknown, inner)
	}
	if key != "" {
		return fmt.Sprintf("rename %q to %q", unknown, key)
	}
	return ""
}

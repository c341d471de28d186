// Command goadapter connects the Go SDK to the conformance driver. See ../README.md.
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"sync"

	"github.com/starling-im/starling/client"
)

type object = map[string]any

// A request has the fields of all actions.
type request struct {
	ID         int
	As, In, Do string

	Servers                       []string
	CA, TokenURL, Device, Storage string
	Nearest                       bool

	Kind, Access, Role, Content, Subject, Key string
	Target, ReplyTo, Thread, Seq, Before      uint64
	After                                     *uint64
	Mentions, Contents, Users                 []string
	Undo, Oldest, Pinned, Typing              bool
	Limit                                     int

	Level, Begin, End, Zone         string
	ThreadBadge, AlsoInRoom, Unread bool

	Name, Mime, Data, Query, State, User, Provider, Address, Text string
	Exclusive                                                     bool
}

var (
	clients       sync.Map // *client.Client by user
	subscriptions sync.Map // *client.Subscription by key
	writers       sync.Map // *client.StreamWriter by key
	output        sync.Mutex
)

type key struct {
	user, room string
	seq        uint64
}

func main() {
	for input := json.NewDecoder(os.Stdin); ; {
		r := new(request)
		if err := input.Decode(r); errors.Is(err, io.EOF) {
			return
		} else if err != nil {
			fmt.Fprintln(os.Stderr, "invalid request:", err)
			os.Exit(1)
		}
		go func() {
			if result, err := r.run(context.Background()); err != nil {
				r.write("error", errorOf(err))
			} else {
				r.write("result", result)
			}
		}()
	}
}

func (r *request) write(field string, value any) {
	output.Lock()
	defer output.Unlock()
	if err := json.NewEncoder(os.Stdout).Encode(object{"id": r.ID, field: value}); err != nil {
		fmt.Fprintln(os.Stderr, "cannot write the response:", err)
		os.Exit(1)
	}
}

func load[T any](from *sync.Map, key any) (T, error) {
	stored, _ := from.Load(key)
	value, ok := stored.(T)
	if !ok {
		return value, fmt.Errorf("no %T for %v", value, key)
	}
	return value, nil
}

func errorOf(err error) object {
	e, _ := errors.AsType[*client.Error](err)
	return object{"code": cmp.Or(client.ErrorCode(err), "adapter"), "message": err.Error(), "retryAfterMs": e.GetRetryAfterMs()}
}

func eventOf(e client.Event) object {
	event := object{"seq": e.Seq, "user": e.User, "kind": e.Kind.String(), "content": e.Content}
	if d := e.Detail; d != nil {
		maps.Copy(event, object{
			"target": d.Target, "replyTo": d.ReplyTo, "thread": d.Thread, "alsoInRoom": d.AlsoInRoom, "mentions": d.Mentions,
			"subject": d.Subject, "role": d.Role.String(), "key": d.Key, "undo": d.Undo,
			"attachments": each(d.Attachments, func(f client.File) object {
				return object{"id": f.ID, "name": f.Name, "size": f.Size, "mime": f.Type}
			}),
		})
		if d.Conversation != nil {
			event["conversation"] = conversationOf(*d.Conversation)
		}
		if d.ThreadState != nil {
			event["threadState"] = threadOf(*d.ThreadState)
		}
		if d.Stream != nil {
			event["stream"] = d.Stream.State.String()
		}
	}
	if f := e.Fold; f != nil {
		reactions := object{}
		for _, r := range f.Reactions {
			reactions[r.Key] = r.Count
		}
		maps.Copy(event, object{"versions": f.Versions, "replies": f.Replies, "gone": f.Gone, "rootUnavailable": f.RootUnavailable, "reactions": reactions})
	}
	return event
}

func conversationOf(c client.Conversation) object {
	conversation := object{"room": c.Room, "unread": c.Unread, "read": c.Read, "notify": c.Notify, "unreadReplies": c.UnreadReplies, "unreadThreads": c.UnreadThreads}
	if c.Last != nil {
		conversation["text"] = c.Last.Text
	}
	return conversation
}

func each[T any](values []T, convert func(T) object) []object {
	converted := make([]object, len(values))
	for i, v := range values {
		converted[i] = convert(v)
	}
	return converted
}

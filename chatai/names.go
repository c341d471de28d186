package chatai

import (
	"context"
	"slices"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/feature/profile/mention"
)

func mentionedIn(e client.Event) []string {
	if e.Detail == nil {
		return nil
	}
	return e.Detail.Mentions
}

// namesIn returns the display names of the users who appear in a dialogue.
func (w *worker) namesIn(ctx context.Context, turns []client.Event) map[string]string {
	var users []string
	for _, e := range turns {
		if users = append(append(users, forwardedFrom(e)), mentionedIn(e)...); !isDirect(e, w.name) {
			users = append(users, e.User)
		}
	}
	if users = slices.DeleteFunc(users, func(user string) bool { return user == "" || user == w.name }); len(users) == 0 {
		return nil
	}
	found, _ := w.c.Profiles(ctx, slices.Compact(slices.Sorted(slices.Values(users)))...) // IDs are better than no answer
	names := map[string]string{}
	for user, p := range found.Known {
		names[user] = p.Name
	}
	return mention.Distinct(users, names)
}

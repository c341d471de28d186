package importer

import (
	"fmt"
	"strings"
	"testing"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/importer/stored"
)

// teamExport returns a Slack export whose channel c is in the file list, with members and messages.
func teamExport(list, members string, texts ...string) string {
	var posts []string
	for i, text := range texts {
		posts = append(posts, fmt.Sprintf(`{"user":"ann","ts":"1700000000.%d","text":%q}`, i, text))
	}
	return slackArchive(map[string]string{
		"users.json":    `[{"id":"ann","name":"ann"},{"id":"bob","name":"bob"},{"id":"cy","name":"cy"},{"id":"dee","name":"dee"}]`,
		"channels.json": `[]`, "mpims.json": `[{"name":"z"}]`, "z/2023-11-14.json": `[]`,
		list:                `[{"name":"c","creator":"ann","members":["` + strings.ReplaceAll(members, " ", `","`) + `"]}]`,
		"c/2023-11-14.json": "[" + strings.Join(posts, ",") + "]",
	})
}

func TestUnlistedFolderKeepsMembers(t *testing.T) {
	public, unlisted := teamExport("channels.json", "ann", "old"), teamExport("other.json", "", "old", "new")
	newTrialRoom(t, public).want(unlisted, "set invi, set memb, message new")

	r := newTrialRoom(t, public)
	r.local(client.KindJoin, "bob", "", client.Detail{})
	r.local(client.KindInvite, "bob", "", client.Detail{Subject: "cy"})
	r.want(unlisted, "set invi, set memb, kick cy")
	r.want(teamExport("groups.json", "ann cy", "old", "new"), "kick bob, join cy, message new")
}

func TestListedUsersJoin(t *testing.T) {
	r := newTrialRoom(t, teamExport("channels.json", "ann bob cy"))
	r.local(client.KindAppoint, "ann", "", client.Detail{Subject: "bob", Role: client.RoleAdmin})
	r.want(teamExport("channels.json", "ann"), "leave bob, leave cy")
	r.local(client.KindBan, "ann", "", client.Detail{Subject: "cy"})
	r.local(client.KindInvite, "ann", "", client.Detail{Subject: "dee"})
	all := teamExport("channels.json", "ann bob cy dee")
	r.want(all, "join bob, join dee")
	r.local(client.KindKick, "ann", "", client.Detail{Subject: "bob"})
	r.local(client.KindLeave, "dee", "", client.Detail{})
	r.want(all, "")
}

func TestPublicInvitationOpensNoPrivateHistory(t *testing.T) {
	r := newTrialRoom(t, teamExport("channels.json", "ann", "old"))
	r.local(client.KindInvite, "ann", "", client.Detail{Subject: "bob"})
	r.local(client.KindSet, "ann", "invited", client.Detail{Key: stored.NeedsJoin})
	r.local(client.KindInvite, "ann", "", client.Detail{Subject: "cy"})
	r.local(client.KindSet, "ann", "member", client.Detail{Key: stored.NeedsRead})
	r.local(client.KindInvite, "ann", "", client.Detail{Subject: "dee"})
	for _, user := range []string{"bob", "cy", "dee"} {
		r.local(client.KindJoin, user, "", client.Detail{})
	}
	r.want(teamExport("groups.json", "ann", "old", "new"), "kick bob, kick cy, message new")
}

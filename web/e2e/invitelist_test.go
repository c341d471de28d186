package e2e

import (
	"regexp"
	"strings"
	"testing"
)

const pastedSheet = "\ufeffEmail\tLast name\tFirst name\r\n" +
	"zoe@example.com\tAdams\tZoë\r\n" +
	"emile@example.com\tZola\tÉmile\r\n" +
	"\tSUM(A1)\t=\r\n" +
	"not an address\tTypo\tTom\r\n" +
	"ZOE@example.com\tAdams\tZoë\r\n"

var invitationLink = regexp.MustCompile(`https://\S+#invite=\S+`)

func TestInviteListAndAppoint(t *testing.T) {
	t.Parallel()
	n := setUp(t, allowMailpit...)
	alice := browse(t, "alice", n.readmeInvitations(t, "import")[0])
	mails := startMailpit(t, n)
	alice.resize(1280, 800, 1)
	alice.click("Accept invitation")
	alice.click("Invite a colleague")
	alice.click("Use email or a list")
	alice.fill("Names and email addresses", pastedSheet)
	alice.click("Check the list")
	alice.adminView("list-checked", "By mail: 2. With a link for you to pass on: 1.")
	alice.shows(".skipped", "Line 5: This is not a valid address")
	alice.shows(".skipped", "Line 6: This address is already in the list")

	// The results outlast their dialog.
	alice.click("Invite 3")
	alice.click("Close")
	alice.click("Administration")
	alice.click("Show the new invitations")
	alice.adminView("list-invited", "Mailed: 2. Links: 1. Failed: 0.")
	links := alice.valueOf(`document.querySelector('[aria-label="All links"]').value`)
	if !strings.HasPrefix(links, "'= SUM(A1)\t\thttps://") || strings.Count(links, "https://") != 1 {
		t.Errorf("the links are %q, want only one, in a row that is no formula", links)
	}
	zoe := browse(t, "zoe", invitationLink.FindString(mails.await("zoe@example.com", "invited to the chat").Text))
	zoe.click("Accept invitation")
	zoe.waitFor(".starling-sidebar")
	alice.click("Done")
	alice.until("sees the people by name, and who has accepted", `(want) => {
		const row = (li) => li.querySelector('.starling-title').innerText + ':' + li.innerText.match(/Joined|Invited/)
		return [...document.querySelectorAll('dialog .person')].map(row).join() === want
	}`, "= SUM(A1):Invited,alice:Joined,bob:Invited,Émile Zola:Invited,Zoë Adams:Joined")
	alice.adminView("list-people", "Émile Zola")

	retryInvitation(alice)
	swapAdministrators(alice, zoe)
}

func TestInviteListByChosenColumns(t *testing.T) {
	t.Parallel()
	n := setUp(t)
	alice := browse(t, "alice", n.readmeInvitations(t, "import")[0])
	alice.resize(1280, 800, 1)
	alice.click("Accept invitation")
	alice.click("Invite a colleague")
	alice.click("Use email or a list")
	alice.fill("Names and email addresses", "Name,Manager Email,Mailbox,Status\n"+
		"Ida Moss,lead@example.com,ida@example.com,Member\nJon Beck,lead@example.com,jon@example.com,Deactivated")
	alice.click("Check the list")
	ticks := func(want string) {
		alice.until("sees only the ticks "+want, `(want) =>
			[...document.querySelectorAll('.invitees li:has(:checked) bdi')].map((e) => e.innerText).join() === want`, want)
	}
	alice.adminView("list-without-address", "Choose the column with each person’s own address")
	ticks("")
	alice.script("chooses the third column", `{
		const select = document.querySelector('dialog select[name=email]')
		select.value = '3'
		select.dispatchEvent(new Event('change', {bubbles: true}))
	}`)
	ticks("Ida Moss,ida@example.com")
	alice.adminView("list-columns", "The list says “Deactivated”.")
}

// retryInvitation invites again while the page cannot reach the node.
func retryInvitation(alice *tab) {
	alice.script("loses the next request", `{
		const real = fetch
		window.fetch = (url, init) => String(url).endsWith('/invite') ? (window.fetch = real, Promise.reject(new TypeError())) : real(url, init)
	}`)
	alice.click("Invite again: Émile Zola")
	alice.shows("dialog [data-status=failed]", "The server is not available")
	alice.click("Retry the failed")
	alice.shows("dialog [data-status=just_mailed]", "Émile Zola")
	alice.click("Done")
}

func swapAdministrators(alice, zoe *tab) {
	alice.click("Remove role: alice")
	alice.click("Remove role")
	alice.shows("dialog [role=alert]", "The last administrator cannot be removed")
	alice.click("Cancel")
	alice.click("Make administrator: Zoë Adams")
	alice.click("Make administrator")
	alice.waitFor(`dialog [aria-label="Remove role: Zoë Adams"]`)

	zoe.reload()
	zoe.click("Administration")
	zoe.click("Remove role: alice")
	zoe.click("Remove role")
	zoe.adminView("list-appointees", "They appointed these administrators")
	zoe.shows("dialog li", "Zoë Adams")
}

func TestOperatorMailsInvitations(t *testing.T) {
	t.Parallel()
	n := setUp(t, allowMailpit...)
	mails := startMailpit(t, n)
	expect := func(command string, patterns ...string) {
		t.Helper()
		out := string(n.run(t, append(strings.Fields(command), "--data", n.data)...))
		for _, pattern := range patterns {
			if !regexp.MustCompile(pattern).MatchString(out) || strings.Contains(out, "#invite=") {
				t.Errorf("%s has printed a link, or lacks %s:\n%s", command, pattern, out)
			}
		}
	}
	expect("apps invite myapp bob --email Robert@example.com", "Mailed an invitation for bob to robert@example.com")
	const importing = "import ../../cmd/edge-node/internal/importer/testdata/slack --app myapp --invite"
	expect(importing+" --dry-run", `ann +Ann@example.org +to be mailed`)
	expect(importing, `ann +Ann@example.org +mailed`, `bob .*skipped: has another invitation`,
		`dee@example.org +skipped: is deactivated`)
	expect(importing, `ann .*skipped: was mailed an invitation that is still valid`)
	for address, want := range map[string]int{"robert@example.com": 1, "ann@example.org": 1, "bob@example.org": 0} {
		if got := mails.to(address); len(got) != want {
			t.Errorf("%s has the mails %q, want %d", address, got, want)
		}
	}
}

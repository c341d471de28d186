package roomcmd

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
	"unicode"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/wire"
)

// roomHomes are the commands about where a room is at home.
func (a *app) roomHomes() []*cobra.Command {
	advise := &cobra.Command{
		Use: "advise ROOM", Short: "Tell where a room would be at home best, given where its people are",
		Long: `Tell for each region what sends and deliveries would take if the room were at home
there: half of them at most P50, 95 of 100 at most P95. SENDS are from the node of
the sender until the ack is back there, DELIVERIES from there to the nodes of all who
follow. It follows from the round trips between nodes and from where people are,
which the nodes count: who speaks and who hears, for one day to two days, and no
longer than they run.

A move is advised where the P50 and P95 of deliveries together become less by a fifth,
and by 20 ms; the last line is the command that does it. Nothing is moved by this one.`,
		Example: "  edge-node rooms advise lobby\n  edge-node rooms advise lobby --app demo --json",
	}
	explain := &cobra.Command{
		Use: "explain ROOM", Short: "Tell where a room is and why, and what becomes of its group",
		Long: `Tell in which group and region a room is and why, how far it has come, and of its
group who leads it, who holds it, what it lacks, and what happens next, as
edge-node groups explain does.`,
		Example: "  edge-node rooms explain lobby\n  edge-node rooms explain lobby --app demo --json",
	}
	a.aboutRoom(advise, admin.AdviseRoom.Query, a.showAdvice)
	a.aboutRoom(explain, admin.ExplainRoom.Query, a.showRoom)
	return []*cobra.Command{advise, explain}
}

// aboutRoom has a command ask something of one room, and show the answer.
func (a *app) aboutRoom(cmd *cobra.Command, query func(admin.RoomHomeArgs) *wire.Query, show func(answer []byte, app string) error) {
	app := ""
	cmd.Args, cmd.ValidArgsFunction = cli.RequireArgs("ROOM"), a.CompleteRoom
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		mesh, err := a.LoadContext()
		if err != nil {
			return err
		}
		answer, err := a.Query(cmd.Context(), query(admin.RoomHomeArgs{App: cmp.Or(app, mesh.App), Room: args[0]}))
		if err != nil {
			return err
		}
		if a.JSON {
			_, err := fmt.Fprintf(a.Stdout, "%s\n", answer)
			return err
		}
		return show(answer, mesh.App)
	}
	cmd.Flags().StringVar(&app, "app", "", "the app of the room (default that of the context)")
	cli.Must(cmd.RegisterFlagCompletionFunc("app", a.CompleteFromContext(cli.AppsOf)))
}

func (a *app) showAdvice(answer []byte, app string) error {
	var i starling.AdviceInfo
	if err := json.Unmarshal(answer, &i); err != nil {
		return fmt.Errorf("the node's answer is no advice: %w", err)
	}
	w := tabwriter.NewWriter(a.Stdout, 0, 0, 3, ' ', 0)
	fmt.Fprintln(w, "HOME\tSENDS P50\tP95\tDELIVERIES P50\tP95\tNOTE")
	first := ""
	for _, h := range i.Homes {
		note := []string{h.Refused, h.UnderReplicated, h.First}
		if h.Region == i.Region {
			note = append([]string{"it is here"}, note...)
		}
		if h.Region == i.Move {
			first = h.First
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\n", h.Region, cli.FormatMillis(h.SendP50), cli.FormatMillis(h.SendP95), cli.FormatMillis(h.DeliveryP50), cli.FormatMillis(h.DeliveryP95),
			strings.Join(slices.DeleteFunc(note, func(s string) bool { return s == "" }), "; "))
	}
	fmt.Fprintln(w, "\nPEOPLE\tMESSAGES\tBY USERS\tHEARD\tFOLLOWS NOW")
	for _, p := range i.People {
		fmt.Fprintf(w, "%s\t%d\t%d\t%d\t%d\n", p.Region, p.Said, p.Speakers, p.Heard, p.Follows)
	}
	if err := w.Flush(); err != nil {
		return err
	}
	fmt.Fprintf(a.Stdout, "counted since %s", time.UnixMilli(i.Since).Format(time.DateTime))
	if len(i.Silent) > 0 {
		fmt.Fprintf(a.Stdout, ", without %s: no answer", strings.Join(i.Silent, " "))
	}
	if i.Move == "" {
		fmt.Fprintf(a.Stdout, "\n\nleave it in %s: %s\n", i.Region, i.Why)
		return nil
	}
	fmt.Fprintf(a.Stdout, "\n\nmove it to %s: %s\n", i.Move, i.Why)
	if first != "" {
		fmt.Fprintf(a.Stdout, "  before that: %s\n", first)
	}
	if i.App != app {
		i.Move += " --app " + quoted(i.App)
	}
	fmt.Fprintf(a.Stdout, "  edge-node rooms move %s --to %s\n", quoted(i.Room), i.Move)
	return nil
}

// quoted is a word as a shell takes it.
func quoted(word string) string {
	plain := func(r rune) bool {
		return r < unicode.MaxASCII && (unicode.IsLetter(r) || unicode.IsDigit(r)) || strings.ContainsRune("-_./:@%+,", r)
	}
	if strings.IndexFunc(word, func(r rune) bool { return !plain(r) }) < 0 {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}

func (a *app) showRoom(answer []byte, _ string) error {
	var p starling.RoomPlan
	if err := json.Unmarshal(answer, &p); err != nil {
		return fmt.Errorf("the node's answer is no plan of a room: %w", err)
	}
	fmt.Fprintf(a.Stdout, "%s of %s, at seq %d in epoch %d\n", cli.Printable(p.Room), cli.Printable(p.App), p.Seq, p.Epoch)
	fmt.Fprintf(a.Stdout, "in group %d of %s: %s\n\n", p.Group.Group, p.Group.Region, cli.Printable(p.Reason))
	a.ShowGroup(p.Group)
	return nil
}

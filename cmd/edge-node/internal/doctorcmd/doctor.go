// Package doctorcmd implements the doctor command.
package doctorcmd

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/internal/feature/bot/llm"
	"github.com/starling-im/starling/wire"
)

// KeyVariable is the environment variable with the key of the model server.
const KeyVariable = "STARLING_AI_KEY"

// defaultQuestion is asked if --ai comes without one.
const defaultQuestion = "Is anything wrong with the cluster, and what should I do first?"

// A ProblemsError reports that the cluster has critical findings or warnings.
type ProblemsError struct{ Count int }

func (e *ProblemsError) Error() string { return "the cluster has " + cli.Plural(e.Count, "problem") }

// app adds the commands of this package to the shared state.
type app struct{ *cli.App }

type options struct{ url, model, question string }

// Commands returns the top-level commands of this package.
func Commands(shared *cli.App) []*cobra.Command {
	a := &app{shared}
	var o options
	cmd := &cobra.Command{
		Use: "doctor [QUESTION]", Short: "Find the cluster's problems, their causes and the next step", GroupID: cli.GroupMesh,
		Long: `Examine every node and list the cluster's problems, the most important first. Each
finding has its evidence, its probable cause, a command to run next and a runbook. The
command changes nothing, and works without a quorum.

With --ai, a language model also answers QUESTION. It gets the findings and read-only
tools for nodes, groups, links, forecasts and usage totals, but no messages or secrets.
Any server with an OpenAI-compatible API works. Put its key in $` + KeyVariable + `.

Exit status: 0 if there are no findings or only "info" ones, 4 if there is a warning or a
critical finding, and 1 if no node could be asked or the model failed.`,
		Example: "  edge-node doctor\n  edge-node doctor --json\n  edge-node doctor --ai http://127.0.0.1:11434/v1 --model llama3.2 'Why are sends slow in fra?'",
		RunE: func(cmd *cobra.Command, args []string) error {
			o.question = strings.TrimSpace(strings.Join(args, " "))
			if err := o.check(cmd.Flags().Changed("ai")); err != nil {
				return err
			}
			dialCtx, cancel := context.WithTimeout(cmd.Context(), cli.QueryTimeout)
			defer cancel()
			c, err := a.DialOperator(dialCtx)
			if err != nil {
				return err
			}
			defer c.Close()
			return a.doctor(cmd.Context(), c, &llm.Client{BaseURL: o.url, Key: strings.TrimSpace(os.Getenv(KeyVariable)), Memory: new(llm.Memory)}, o, cli.ConnectionFlags(cmd))
		},
	}
	cmd.Flags().StringVar(&o.url, "ai", "", "base URL of an OpenAI-compatible API whose model answers QUESTION")
	cmd.Flags().StringVar(&o.model, "model", "", "name of the model (default: the server's only model)")
	return []*cobra.Command{cmd}
}

func (o options) check(ai bool) error {
	u, err := url.Parse(o.url)
	switch {
	case !ai && (o.question != "" || o.model != ""):
		return cli.Usagef("a question and --model require --ai BASE_URL")
	case !ai:
		return nil
	case err == nil && u.User != nil:
		return cli.Usagef("invalid --ai: the URL must not contain a user or password; put the key in $%s", KeyVariable)
	case err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https":
		return cli.Usagef("invalid --ai %.100q: must be a URL such as http://127.0.0.1:11434/v1", o.url)
	case len(o.question) > maxQuestionBytes:
		return cli.Usagef("the question has %d bytes, and the limit is %d", len(o.question), maxQuestionBytes)
	}
	return nil
}

// report is the output of --json.
type report struct {
	admin.Diagnosis
	Answer *answer `json:"answer,omitempty"`
}

// doctor prints the findings, and then the model's answer if o asks for one. flags are added to each command.
func (a *app) doctor(ctx context.Context, c admin.Caller, model *llm.Client, o options, flags string) error {
	queryCtx, cancel := context.WithTimeout(ctx, cli.QueryTimeout)
	defer cancel()
	d, err := admin.Doctor.Call(queryCtx, c, admin.NoArgs{})
	if wire.Code(err) == wire.CodeNotFound {
		return errors.New(`the node that answered runs a release without this command; use "edge-node status", or --data with an upgraded node`)
	} else if err != nil {
		return err
	}
	r := report{Diagnosis: withFlags(d, flags)}
	if !a.JSON { // before the model, which may be slow or fail
		if err := printFindings(a.Stdout, r.Diagnosis); err != nil {
			return err
		}
	}
	var failure error
	if o.url != "" {
		r.Answer, failure = consult(ctx, model, c, o, d)
	}
	if a.JSON {
		err = a.PrintJSON(r)
	} else if r.Answer != nil {
		err = printAnswer(a.Stdout, r.Answer)
	}
	switch {
	case err != nil:
		return err
	case failure != nil:
		return fmt.Errorf("the model did not answer: %s", cli.Printable(llm.Describe(failure)))
	case problems(d) > 0:
		return &ProblemsError{problems(d)}
	}
	return nil
}

func problems(d admin.Diagnosis) (n int) {
	for _, f := range d.Findings {
		if f.Severity != admin.SeverityInfo {
			n++
		}
	}
	return n
}

package knowledgecmd

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/internal/textfile"
)

func (a *app) setCommand() *cobra.Command {
	var model admin.EmbeddingModel
	keyFile, off := "", false
	cmd := &cobra.Command{
		Use: "set APP", Short: "Set an app's embedding model",
		Long: `Set the embedding model for all knowledge bases of an app. Searches then also find passages
that use other words than the query. The model's server receives all passages and queries.

The command tests the model, and waits until the documents are embedded. Another URL or model
embeds them again; another key does not. The key is stored encrypted and is never shown.`,
		Example: `  edge-node knowledge set demo --embed-url http://localhost:11434/v1 --embed-model all-minilm
  edge-node knowledge set demo --embed-url https://api.openai.com/v1 --embed-model text-embedding-3-small --key-file openai.key
  edge-node knowledge set demo --no-embeddings`,
		Args: func(cmd *cobra.Command, args []string) error {
			if err := cli.RequireArgs("APP")(cmd, args); err != nil {
				return err
			}
			if off && model.URL+model.Model+model.QueryPrefix+model.PassagePrefix+keyFile != "" || !off && (model.URL == "" || model.Model == "") {
				return cli.Usagef("give either --embed-url and --embed-model, or --no-embeddings")
			}
			return nil
		},
		RunE: a.connected(func(ctx context.Context, c *client.Client, args []string) error {
			if keyFile != "" {
				lines, err := textfile.Lines(keyFile)
				if err != nil {
					return err
				}
				if len(lines) != 1 {
					return fmt.Errorf("%s has %s: it must contain only the key", keyFile, cli.Plural(len(lines), "line"))
				}
				model.Key = lines[0]
			}
			if _, err := call(ctx, c, admin.SetEmbeddingModel, admin.SetEmbeddingModelArgs{App: args[0], Model: model}); err != nil {
				return err
			}
			status, err := a.awaitEmbeddings(ctx, c, args[0])
			if err != nil {
				return err
			}
			return a.printStatus(status)
		}),
	}
	f := cmd.Flags()
	f.StringVar(&model.URL, "embed-url", "", "base URL of an OpenAI-compatible server")
	f.StringVar(&model.Model, "embed-model", "", "name of the embedding model")
	f.StringVar(&model.QueryPrefix, "query-prefix", "", `text before each query, such as "query: " for e5 models`)
	f.StringVar(&model.PassagePrefix, "passage-prefix", "", `text before each passage, such as "passage: "; another one embeds them again`)
	f.StringVar(&keyFile, "key-file", "", "file with the server's API key")
	f.BoolVar(&off, "no-embeddings", false, "delete the model, its key and the vectors")
	for _, flag := range []string{"embed-url", "embed-model", "query-prefix", "passage-prefix"} {
		cli.Must(cmd.RegisterFlagCompletionFunc(flag, cobra.NoFileCompletions))
	}
	return cmd
}

func (a *app) showCommand() *cobra.Command {
	return &cobra.Command{
		Use: "show APP", Short: "Show an app's embedding model",
		Long:    "Show an app's embedding model, and how many passages are embedded or pending.",
		Example: "  edge-node knowledge show demo",
		Args:    cli.RequireArgs("APP"),
		RunE: a.connected(func(ctx context.Context, c *client.Client, args []string) error {
			status, err := call(ctx, c, admin.Embeddings, admin.AppArgs{App: args[0]})
			if err != nil {
				return err
			}
			return a.printStatus(status)
		}),
	}
}

func (a *app) printStatus(status admin.EmbeddingStatus) error {
	if status.Model == "" && !a.JSON {
		_, err := fmt.Fprintln(a.Stdout, "no embedding model: documents are searched by words only")
		return err
	}
	status.Model = cli.Printable(status.Model)
	return a.PrintRecord(status)
}

// awaitEmbeddings returns once no passage of an app is pending. The node goes on if the command is interrupted.
func (a *app) awaitEmbeddings(ctx context.Context, c admin.Caller, appName string) (admin.EmbeddingStatus, error) {
	for reported := time.Now(); ; {
		status, err := call(ctx, c, admin.EmbedKnowledge, admin.AppArgs{App: appName})
		switch {
		case err != nil || status.Pending == 0:
			return status, err
		case status.Failure != "":
			return status, fmt.Errorf("%s not embedded, and searched by words only until this command is repeated: %s",
				cli.PluralIs(status.Pending, "passage"), cli.Printable(status.Failure))
		case time.Since(reported) >= cli.LineInterval:
			fmt.Fprintf(a.Stderr, "embedding: %d of %d passages\n", status.Embedded, status.Embedded+status.Pending)
			reported = time.Now()
		}
	}
}

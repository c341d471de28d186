package devcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/home"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/hook"
	"github.com/starling-im/starling/internal/feature/bot/llm"
	"github.com/starling-im/starling/internal/textfile"
	"github.com/starling-im/starling/wire"
)

const (
	assistantName   = "assistant"
	assistantRoom   = "lobby"
	assistantPrompt = "You are a helpful assistant in a chat. Answer briefly, in the language of the question."

	listModelsTimeout = 15 * time.Second
	// modelLoadTimeout limits the wait for a server that responds with 503 while it loads its model.
	modelLoadTimeout = 5 * time.Minute
	retryPause       = 250 * time.Millisecond
)

// loopbackNetworks let webhooks and bots call servers on this machine.
var loopbackNetworks = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8"), netip.MustParsePrefix("::1/128")}

// sharedAddressSpace (RFC 6598) is used by VPNs such as Tailscale.
var sharedAddressSpace = netip.MustParsePrefix("100.64.0.0/10")

// assistant is the bot that --ai adds.
type assistant struct {
	url, model, keyFile string // from the flags

	key     string
	private []netip.Prefix // the model server's addresses in a private network
}

// check validates the flags.
func (s *assistant) check(isSet func(flag string) bool) error {
	if !isSet("ai") {
		for _, flag := range []string{"model", "ai-key-file"} {
			if isSet(flag) {
				return cli.Usagef("--%s requires --ai BASE_URL", flag)
			}
		}
		return nil
	}
	if u, err := url.Parse(s.url); err == nil && u.User != nil || llm.CheckQuery(s.url) != nil {
		return cli.Usagef("invalid --ai: the URL must not contain a user, password or fragment, or a credential in its query; use --ai-key-file")
	}
	if hook.ValidateURL(s.url) != nil {
		return cli.Usagef("invalid --ai %.200q: must be the base URL of an OpenAI-compatible API, such as http://localhost:8080/v1", s.url)
	}
	return nil
}

// networks returns the private networks that the nodes may call.
func (s *assistant) networks() []netip.Prefix { return slices.Concat(loopbackNetworks, s.private) }

// prepare reads the key, checks the model server and chooses the model. It runs before the
// cluster starts, so that a mistake is reported at once.
func (s *assistant) prepare(ctx context.Context, warn func(string)) (err error) {
	if s.url == "" {
		return nil
	}
	if s.key, err = readAPIKey(s.keyFile); err != nil {
		return err
	}
	if err := s.resolve(ctx); err != nil {
		return err
	}
	hc := hook.NewOutboundClient(s.networks(), nil, nil)
	defer hc.CloseIdleConnections()
	return s.chooseModel(ctx, hc, warn)
}

func readAPIKey(file string) (string, error) {
	if file == "" {
		return "", nil
	}
	data, err := textfile.Read(file)
	if err != nil {
		return "", fmt.Errorf("cannot read --ai-key-file: %w", err)
	}
	words := strings.Fields(string(data))
	if len(words) != 1 {
		return "", fmt.Errorf("--ai-key-file %s must contain the API key and nothing else", file)
	}
	return words[0], nil
}

// resolve finds the model server's private addresses.
func (s *assistant) resolve(ctx context.Context) error {
	u, err := url.Parse(s.url)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, listModelsTimeout)
	defer cancel()
	addrs, err := net.DefaultResolver.LookupNetIP(ctx, "ip", u.Hostname())
	if err != nil {
		return fmt.Errorf("cannot resolve the host of --ai %s: %w", s.url, err)
	}
	for _, addr := range addrs {
		switch addr = addr.Unmap(); {
		case addr.IsUnspecified():
			return cli.Usagef("invalid --ai %q: %v is an address to listen on; use localhost", s.url, addr)
		case addr.IsPrivate() || sharedAddressSpace.Contains(addr):
			s.private = append(s.private, netip.PrefixFrom(addr, addr.BitLen()))
		}
	}
	return nil
}

func (s *assistant) chooseModel(ctx context.Context, hc *http.Client, warn func(string)) error {
	models, err := listModels(ctx, &llm.Client{BaseURL: s.url, Key: s.key, HTTP: hc, FirstTokenTimeout: listModelsTimeout}, warn)
	failure, failed := errors.AsType[*llm.Error](err)
	switch {
	case failed && failure.Kind == llm.BadRequest && s.model != "": // not every server lists its models
		warn(fmt.Sprintf("cannot list the models at %s: %s", s.url, llm.Describe(err)))
	case failed:
		advice := map[llm.Kind]string{
			llm.Unreachable: "; start the server, or correct --ai",
			llm.Auth:        "; put a valid key in a file and pass it with --ai-key-file",
			llm.BadRequest:  "; correct --ai, or name the model with --model",
		}
		return fmt.Errorf("cannot list the models at %s: %s%s", s.url, llm.Describe(err), advice[failure.Kind])
	case err != nil:
		return err
	case s.model == "" && len(models) == 0:
		return fmt.Errorf(`the server at %s lists no model: load one, for example with "ollama pull", or name it with --model`, s.url)
	case s.model == "":
		s.model = models[0]
	case len(models) > 0 && !slices.Contains(models, s.model) && !slices.Contains(models, s.model+":latest"): // Ollama's default tag
		warn(fmt.Sprintf("the server does not list the model %q; its models include %.100q", s.model, models[:min(len(models), 5)]))
	}
	return nil
}

// listModels waits for a server that is still loading its model.
func listModels(ctx context.Context, c *llm.Client, warn func(string)) ([]string, error) {
	for start, first := time.Now(), true; ; first = false {
		models, err := c.Models(ctx)
		if e, ok := errors.AsType[*llm.Error](err); !ok || e.Status != http.StatusServiceUnavailable || time.Since(start) > modelLoadTimeout {
			return models, err
		}
		if first {
			warn("waiting until the model server is ready: " + llm.Describe(err))
		}
		if err := pause(ctx); err != nil {
			return nil, err
		}
	}
}

func pause(ctx context.Context) error {
	select {
	case <-time.After(retryPause):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// addAssistant creates the bot in a running cluster and makes it a member of the lobby.
func (a *app) addAssistant(ctx context.Context, mesh *home.Context, s *assistant) error {
	if s.url == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	as := func(app string, claims edge.Claims, do func(*client.Client) error) error {
		token, err := cli.TokenSource(mesh, app, claims)
		if err != nil {
			return err
		}
		c, err := a.Dial(ctx, mesh, cli.DialOptions{Addrs: cli.AddrsOf(mesh), Token: token, Timeout: readyTimeout})
		if err != nil {
			return err
		}
		defer c.Close()
		return do(c)
	}
	err := as(directory.SystemApp, cli.OperatorClaims, func(c *client.Client) error {
		for { // a new cluster needs a moment to reach the feature level of bots
			err := s.put(ctx, c)
			if e, ok := errors.AsType[*wire.Error](err); !ok || e.Code != wire.CodeUnavailable || pause(ctx) != nil {
				return err
			}
		}
	})
	if err != nil {
		return fmt.Errorf("cannot add the bot %s: %w", assistantName, err)
	}
	err = as(cli.DevApp, edge.Claims{User: assistantName, Bot: true}, func(c *client.Client) error {
		_, err := c.Publish(ctx, client.Message{Room: assistantRoom, ID: "dev-join", Kind: client.KindJoin})
		return err
	})
	if err != nil && ctx.Err() == nil { // the bot still answers in other rooms
		a.Warn(fmt.Sprintf("%s cannot join the room %s: %v", assistantName, assistantRoom, err))
		return nil
	}
	return err
}

// put stores the bot. It keeps the other settings of a bot from an earlier run on the same data.
func (s *assistant) put(ctx context.Context, c admin.Caller) error {
	bots, err := admin.AllBots(ctx, c, cli.DevApp)
	if err != nil {
		return err
	}
	bot := admin.Bot{Name: assistantName, System: assistantPrompt}
	i := slices.IndexFunc(bots, func(b admin.BotInfo) bool { return b.Name == assistantName })
	if i >= 0 {
		bot = bots[i].Bot
	}
	bot.URL, bot.Model, bot.Key = s.url, s.model, s.key
	if i < 0 {
		level, err := admin.FeatureLevel.Call(ctx, c, admin.NoArgs{})
		if err != nil {
			return err
		}
		// Below the level of bots, the put fails and is repeated. A cluster that stays at it is held.
		bot.AutoContext = level.Level != directory.LevelConsumers
	}
	_, err = admin.PutBot.Call(ctx, c, admin.PutBotArgs{App: cli.DevApp, Bot: bot})
	return err
}

func (s *assistant) printUsage(w io.Writer) {
	if s.url != "" {
		fmt.Fprintf(w, "\nThe bot %s uses the model %s at %s. Ask it in the %s:\n\n", assistantName, cli.Printable(s.model), s.url, assistantRoom)
		fmt.Fprintf(w, "  @%s What is a starling?\n", assistantName)
	}
}

// ReadyBot describes the bot of --ai in ReadyInfo.
type ReadyBot struct {
	Name  string `json:"name"`
	Room  string `json:"room"`
	URL   string `json:"url"`
	Model string `json:"model"`
}

func (s *assistant) ready() *ReadyBot {
	if s.url == "" {
		return nil
	}
	return &ReadyBot{Name: assistantName, Room: assistantRoom, URL: s.url, Model: s.model}
}

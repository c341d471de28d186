package health

import (
	"cmp"
	"fmt"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/shellcmd"
)

// unsignedBot is a bot whose HTTP tools an earlier release has stored without a secret.
type unsignedBot struct {
	app, name string
	tools     []string
}

func (s *Service) findUnsignedBots() (found []unsignedBot) {
	for _, a := range s.cfg.Cluster.State().Apps() {
		for _, b := range s.cfg.Bots(a.Name) {
			bot := unsignedBot{app: a.Name, name: b.Name}
			for _, t := range b.Tools {
				if cmp.Or(t.Type, admin.BotToolHTTP) == admin.BotToolHTTP && t.Secret == "" {
					bot.tools = append(bot.tools, t.Name)
				}
			}
			if len(bot.tools) > 0 {
				found = append(found, bot)
			}
		}
	}
	return found
}

func unsignedTools(c *snapshot) (findings []admin.Finding) {
	for _, b := range c.unsignedBots {
		f := admin.Finding{
			Code: "tool_unsigned", Severity: admin.SeverityWarning, Subject: "app " + b.app,
			Command: shellcmd.Format("edge-node bots put %s %s", b.app, b.name),
			Summary: fmt.Sprintf("Bot %s of app %s does not sign its calls of HTTP tools.", b.name, b.app),
			Cause: "Anyone who reaches a tool's endpoint can claim to be any user. " +
				"The command generates the secrets and prints them once. Make the endpoints verify them.",
		}
		for _, tool := range b.tools {
			f.Evidence = append(f.Evidence, fmt.Sprintf("the tool %s has no secret", tool))
		}
		findings = append(findings, f)
	}
	return findings
}

package bots_test

import "github.com/starling-im/starling/client"

const botToolURL = "https://tools.test/run"

func awaitsApproval(e client.Event) bool {
	calls := e.StreamInfo().BotData().Tools
	return len(calls) > 0 && calls[len(calls)-1].Status == client.ToolAwaitingApproval
}

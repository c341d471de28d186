package slacktext

import "testing"

func TestMarkdown(t *testing.T) {
	for text, want := range map[string]string{
		"*a* *b c* _d_ ~e~":                                   "**a** **b c** _d_ ~~e~~",
		"2*3*4, a * b * c, **d**, ~/x ~/y":                    "2*3*4, a * b * c, **d**, ~/x ~/y",
		"*ask <@U1|ann>* in <#C1> <#G1|> <!here>":             "**ask @id-U1** in #general #private-channel @here",
		"<!subteam^S1|@ops> &lt;@U1&gt; &amp;lt;":             "@ops <@U1> &lt;",
		"<https://a.example/*x*?a&amp;b>":                     "https://a.example/*x*?a&b",
		"<https://a.example/(x)|the [plan]>":                  "[the [plan]](https://a.example/%28x%29)",
		"<https://a.example|[a](b)> <https://a.example|]>":    "[(a)(b)](https://a.example) [)](https://a.example)",
		"free < 5: load > 3":                                  "free < 5: load > 3",
		"`*a* :tada: <http://a.example|a.example>`":           "`*a* :tada: a.example`",
		"`<https://a.example/c/1f|1f>`":                       "`1f (https://a.example/c/1f)`",
		"run```a &lt; *b*```now":                              "run\n```\na < *b*\n```\nnow",
		"&gt;quote\nanswer":                                   "> quote\n\nanswer",
		"&gt;&gt;&gt;a\nb":                                    "> a\n> b",
		":v::skin-tone-2::tada: :flag-de: :our_logo: 1:100:2": "✌🏻🎉 🇩🇪 :our_logo: 1:100:2",
		"\x00<|> ``` <b>":                                     "<|> ``` <b>",
	} {
		if got := Markdown(text, map[string]string{"C1": "general"}, func(key string) string { return "@id-" + key }); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

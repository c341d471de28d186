package nodecmd

import (
	"strings"
	"testing"
)

func TestConfigKeepsSpelling(t *testing.T) {
	const text = "node: 007\r\n\r\nzone: 1.10\r\nregion: true\r\ncluster: 2024-01-02\r\ngroups_per_region: 010\r\nmoves_per_hour: 1e3\r\n" +
		"no_sync: No\r\nwan: yes\r\ncosts:\r\n  - {to: 1e3, price: \"0.50\"}\r\n---\r\n"
	for _, saved := range []string{text, "\uFEFF" + text, "\xff\xfe" + strings.Join(strings.Split(text, ""), "\x00") + "\x00"} {
		l, err := loadConfig(writeFile(t, saved), []string{"STARLING_MAX_FEATURE_LEVEL=010"}, flagsOf(t))
		if err != nil {
			t.Fatal(err)
		}
		c := l.Config
		if c.Node != "007" || c.Zone != "1.10" || c.Region != "true" || c.Cluster != "2024-01-02" || c.GroupsPerRegion != 10 || c.MovesPerHour != 1000 ||
			c.MaxFeatureLevel != 10 || c.NoSync || !c.WAN || c.Costs[0].To != "1e3" || c.Costs[0].Price != 0.5 {
			t.Errorf("got %+v", c)
		}
	}
}

func TestConfigDoesNotGuess(t *testing.T) {
	for text, want := range map[string]string{
		"groups_per_region: 4.5\n":           `"4.5": must be a whole number`,
		"moves_per_hour: 1.000\n":            `"1.000": must be a whole number`,
		"moves_per_hour: 1,000\n":            `"1,000": must be a whole number`,
		"moves_per_hour: true\n":             `"true": must be a whole number`,
		"no_sync: 2\n":                       "must be true or false",
		"costs:\n- to: fra\n  price: 0,01\n": "decimal point",
		"node: a\nzone: “b”\n":               "line 2 has typographic quotes",
		"node: a\n---\nno_sync: true\n":      "line 2 starts a second YAML document",
		"tls:\n\tca: x\n":                    "line 2 is indented with a tab",
		"node: a\nzone: K\xf6ln\n":           "line 2: found text that is not UTF-8",
		"node:\u00a0a\nzone: b\n":            "line 1 has a no-break space",
		"node = a\n":                         `"key: value"`,
	} {
		if _, err := loadConfig(writeFile(t, text), nil, flagsOf(t)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

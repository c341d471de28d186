package slack

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"github.com/starling-im/starling/cmd/edge-node/internal/importer/workspace"
)

type profile struct {
	Email       string
	RealName    string `json:"real_name"`
	DisplayName string `json:"display_name"`
	Original    string `json:"image_original"`
	Large       string `json:"image_512"`
	Medium      string `json:"image_192"`
	Small       string `json:"image_72"`
}

// avatar returns the URL of the user's own picture. For users without one, Slack links to Gravatar.
func (p profile) avatar() string {
	url := cmp.Or(p.Large, p.Medium, p.Original, p.Small)
	if strings.HasPrefix(url, "https://secure.gravatar.com/") {
		return ""
	}
	return url
}

type user struct {
	ID, Name      string
	RealName      string `json:"real_name"`
	Deleted       bool
	Bot           bool   `json:"is_bot"`
	Guest         bool   `json:"is_restricted"`
	SingleChannel bool   `json:"is_ultra_restricted"`
	Owner         bool   `json:"is_primary_owner"`
	Stranger      bool   `json:"is_stranger"`
	External      bool   `json:"is_external"`
	Team          string `json:"team_id"`
	Enterprise    struct {
		ID string `json:"enterprise_id"`
	} `json:"enterprise_user"`
	Profile profile
}

func (r *reader) addUser(u user, ofOrg bool) error {
	if u.ID == "" {
		return errors.New("the user has no id")
	}
	if ofOrg {
		r.inOrg[u.ID] = true
	} else if r.inOrg[u.ID] { // one workspace does not decide whether an account is active
		return nil
	}
	*r.User(u.ID) = workspace.User{
		Key: u.ID, Username: u.Name, Email: u.Profile.Email, Name: cmp.Or(u.Profile.RealName, u.RealName, u.Profile.DisplayName),
		Deactivated: u.Deleted, Bot: u.Bot, Guest: u.Guest || u.SingleChannel, Avatar: u.Profile.avatar(),
	}
	return nil
}

// readUsers adds a list of users. Those of other organizations (Slack Connect) lose their usernames,
// which local users could hold.
func (r *reader) readUsers(ctx context.Context, name string, ofOrg bool) error {
	orgs, owners := map[string]string{}, map[string]string{} // organizations by user ID
	err := each(ctx, r, name, func(u user) error {
		if org := cmp.Or(u.Enterprise.ID, u.Team); u.Stranger || u.External {
			u.RealName, u.Name = cmp.Or(u.RealName, u.Profile.DisplayName, u.Name), ""
		} else if org != "" && !u.Bot {
			if orgs[u.ID] = org; u.Owner {
				owners[u.ID] = org
			}
		}
		return r.addUser(u, ofOrg)
	})
	if err != nil {
		return err
	}
	home := cmp.Or(mostCommon(owners), mostCommon(orgs)) // an export does not name its own organization
	for id, org := range orgs {
		if u := r.Users[id]; org != home && !r.inOrg[id] {
			u.Name, u.Username = cmp.Or(u.Name, u.Username), ""
		}
	}
	return nil
}

// mostCommon returns the most frequent value, or "" if there is a tie.
func mostCommon(values map[string]string) (best string) {
	counts, most := map[string]int{}, 0
	for _, value := range values {
		if counts[value]++; counts[value] > most {
			best, most = value, counts[value]
		} else if counts[value] == most {
			best = ""
		}
	}
	return best
}

package client

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"

	"github.com/starling-im/starling/internal/picture"
	"github.com/starling-im/starling/wire"
)

const (
	// MaxAvatarFileBytes limits the file that SetAvatar reads.
	MaxAvatarFileBytes = 64 << 20
	// profileBatch is the number of users in one request.
	profileBatch = 200
)

// avatarLimits admit photos of about 170 megapixels, and make the result fit into a frame.
var avatarLimits = picture.Limits{Memory: 512 << 20, Result: 45 << 10}

// Profile is a user's display name, avatar and custom fields, as other users of the app see them.
type Profile struct {
	User string `json:"user"`
	// Name may be empty: see DisplayName.
	Name string `json:"name,omitzero"`
	// Avatar is the URL of an image: an absolute https URL, or a path that every node serves.
	Avatar string            `json:"avatar,omitzero"`
	Fields map[string]string `json:"fields,omitempty"`
	// Version changes with the profile; 0 = the user never had one.
	Version uint64 `json:"version"`
	// Restricted means that a residency rule keeps the profile out of the node's region.
	Restricted bool `json:"restricted,omitzero"`
	// Deactivated means that the user is suspended.
	Deactivated bool `json:"deactivated,omitzero"`
	// Stale means that this is the node's copy, because the user's inbox is unreachable.
	Stale bool `json:"stale,omitzero"`
}

// DisplayName returns the name, or the user ID if there is none.
func (p Profile) DisplayName() string {
	if p.Name == "" {
		return p.User
	}
	return p.Name
}

// Profiles is the result of [Client.Profiles]. Each requested user is in one of its fields.
type Profiles struct {
	// Known has the users who have a profile or an inbox, and the app's bots.
	Known map[string]Profile
	// Unknown lists the users who do not exist.
	Unknown []string
	// Unavailable lists the users whose part of the cluster did not answer.
	Unavailable []string
}

// Profiles looks up any number of users, with one request for every 200. It reads from the
// nearest replicas, which may lag a little.
func (c *Client) Profiles(ctx context.Context, users ...string) (Profiles, error) {
	return c.lookUpProfiles(ctx, users, false)
}

// Profile returns a user's current profile. It fails with ErrNotFound if the user does not exist,
// and with ErrUnavailable if that cannot be determined now.
func (c *Client) Profile(ctx context.Context, user string) (Profile, error) {
	found, err := c.lookUpProfiles(ctx, []string{user}, true)
	if err == nil && len(found.Unavailable) > 0 { // a replica can answer without a leader
		found, err = c.lookUpProfiles(ctx, []string{user}, false)
	}
	switch {
	case err != nil:
		return Profile{}, err
	case len(found.Unknown) > 0:
		return Profile{}, wire.Errorf(wire.CodeNotFound, "user %q has no profile and no inbox", user)
	case len(found.Unavailable) > 0:
		return Profile{}, wire.Errorf(wire.CodeUnavailable, "the group that stores the profile of %q is not responding", user)
	}
	return found.Known[user], nil
}

func (c *Client) lookUpProfiles(ctx context.Context, users []string, fresh bool) (Profiles, error) {
	all := Profiles{Known: map[string]Profile{}}
	for batch := range slices.Chunk(slices.Compact(slices.Sorted(slices.Values(users))), profileBatch) {
		for len(batch) > 0 {
			ids, _ := json.Marshal(batch) // strings cannot fail
			args := []string{string(ids)}
			if fresh {
				args = append(args, "fresh")
			}
			var list struct {
				Profiles                   []Profile
				Unknown, Unavailable, More []string
			}
			if err := c.profileQuery(ctx, &list, "users.profiles", args...); err != nil {
				return Profiles{}, err
			}
			for _, p := range list.Profiles {
				all.Known[p.User] = p
			}
			all.Unknown, all.Unavailable = append(all.Unknown, list.Unknown...), append(all.Unavailable, list.Unavailable...)
			batch = list.More
		}
	}
	return all, nil
}

// ProfileUpdate is a partial change of a profile. A value set here, even "", takes precedence over
// the claims of the user's tokens.
type ProfileUpdate struct {
	// Name and Avatar stay as they are if nil. Avatar is an https URL, or "" for no avatar.
	Name   *string `json:"name,omitempty"`
	Avatar *string `json:"avatar,omitempty"`
	// Fields are merged into the existing ones. An empty value removes a field.
	Fields map[string]string `json:"fields,omitempty"`
	// Clear first removes everything that was set before, so that token claims apply again.
	Clear bool `json:"clear,omitzero"`
}

// SetProfile changes a profile and returns the result. user is "" for the client's own; only a
// backend may name someone else.
func (c *Client) SetProfile(ctx context.Context, user string, update ProfileUpdate) (Profile, error) {
	text, _ := json.Marshal(update) // strings cannot fail
	return c.changeProfile(ctx, "users.set", user, string(text))
}

// SetAvatar sets a user's avatar from a JPEG, PNG, GIF or WebP file. user is "" for the client's
// own; only a backend may name someone else. It crops and scales the image before sending it, so
// ordinary photos work.
func (c *Client) SetAvatar(ctx context.Context, user string, file io.Reader) (Profile, error) {
	image, err := io.ReadAll(io.LimitReader(file, MaxAvatarFileBytes+1))
	if err != nil {
		return Profile{}, fmt.Errorf("client: cannot read the avatar: %w", err)
	}
	if len(image) > MaxAvatarFileBytes {
		return Profile{}, wire.Errorf(wire.CodeTooLarge, "invalid avatar: the file is larger than the limit of %d MiB", MaxAvatarFileBytes>>20)
	}
	switch image, err = picture.Avatar(image, avatarLimits); {
	case errors.Is(err, picture.ErrTooLarge):
		return Profile{}, wire.Errorf(wire.CodeTooLarge, "invalid avatar: %v", err)
	case err != nil:
		return Profile{}, wire.Errorf(wire.CodeBadRequest, "invalid avatar: %v", err)
	}
	return c.changeProfile(ctx, "users.avatar.set", user, base64.StdEncoding.EncodeToString(image))
}

func (c *Client) changeProfile(ctx context.Context, op, user, change string) (p Profile, err error) {
	cache := c.ProfileCache()
	began := cache.tick()
	if err = c.profileQuery(ctx, &p, op, user, change); err == nil {
		cache.written(p, began)
	}
	return p, err
}

// UserQuery selects a page of users.
type UserQuery struct {
	// Text is "" for all users. Otherwise each of its words must begin a word of the user's ID or
	// name; in scripts without spaces it may be anywhere.
	Text string
	// Cursor is the previous page's UserPage.Cursor, or "" for the first page.
	Cursor string
	// Limit is at most 200; 0 = 50.
	Limit int
	// Suspended lists only suspended users. It needs a token with act_as; other tokens never list them.
	Suspended bool
}

// UserPage is a page of users.
type UserPage struct {
	// Users are sorted by ID, except that those whose ID begins with the query come first.
	Users []Profile `json:"users"`
	// Cursor is "" on the last page. Other pages may be short or empty, because one request
	// examines a limited number of users.
	Cursor string `json:"cursor,omitzero"`
	// Incomplete means that a part of the cluster did not answer, so users may be missing.
	Incomplete bool `json:"incomplete,omitzero"`
}

// ListUsers lists or searches the app's users. It fails with ErrForbidden if the app's setting
// user_search leaves that to the backend.
func (c *Client) ListUsers(ctx context.Context, q UserQuery) (page UserPage, err error) {
	args := []string{q.Text, q.Cursor, strconv.Itoa(q.Limit)}
	if q.Suspended {
		args = append(args, "suspended")
	}
	err = c.profileQuery(ctx, &page, "users.list", args...)
	return page, err
}

func (c *Client) profileQuery(ctx context.Context, result any, op string, args ...string) error {
	answer, err := c.Query(ctx, op, args...)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(answer, result); err != nil {
		return wire.Errorf(wire.CodeProtocol, "invalid response to query %q: %v", op, err)
	}
	return nil
}

package main

import (
	"context"
	"encoding/json"
	"encoding/pem"
	"errors"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/types"
	"github.com/hashicorp/terraform-plugin-go/tftypes"
)

// push is both the state of a starling_push and the API's ConfigurePushRequest.
type push struct {
	App       string       `tfsdk:"app" json:"app"`
	Privacy   *string      `tfsdk:"privacy" json:"privacy"`
	WebPush   *webPush     `tfsdk:"webpush" json:"webpush"`
	APNs      *apns        `tfsdk:"apns" json:"apns"`
	FCM       *fcm         `tfsdk:"fcm" json:"fcm"`
	Remove    []string     `tfsdk:"-" json:"remove"`
	PublicKey types.String `tfsdk:"webpush_public_key" json:"-"`
}

type webPush struct {
	Subject    string  `tfsdk:"subject" json:"subject"`
	PrivateKey *string `tfsdk:"private_key" json:"privateKey,omitempty"`
}

type apns struct {
	Key         *string  `tfsdk:"key" json:"key"`
	KeyID       string   `tfsdk:"key_id" json:"keyId"`
	TeamID      string   `tfsdk:"team_id" json:"teamId"`
	Topic       string   `tfsdk:"topic" json:"topic"`
	OtherTopics []string `tfsdk:"other_topics" json:"otherTopics,omitempty"`
	URL         *string  `tfsdk:"url" json:"url"`
}

type fcm struct {
	ServiceAccount *string `tfsdk:"service_account" json:"serviceAccount"`
	URL            *string `tfsdk:"url" json:"url"`
}

const defaultPrivacy = "default"

func newPush() resource.Resource {
	type nested = map[string]schema.Attribute
	service := func(doc string, a nested) schema.Attribute {
		return schema.SingleNestedAttribute{Optional: true, MarkdownDescription: doc, Attributes: a}
	}
	keyFile := func(doc string) schema.Attribute {
		return schema.StringAttribute{Required: true, Sensitive: true, MarkdownDescription: doc}
	}
	return &kind[push]{
		name: "push", ids: []string{"app"}, patch: true,
		defaults: map[string]attr.Value{"privacy": types.StringValue(defaultPrivacy)},
		schema: schema.Schema{
			MarkdownDescription: "The push settings of an app. Removing a push service turns it off, and one that was never listed is unchanged. " +
				"Destroying the resource removes what it lists. Devices stay registered. " +
				"The cluster never returns keys, so the first apply after an import writes them again.",
			Attributes: nested{
				"app":     required("The app that sends the notifications."),
				"privacy": text("What notifications reveal: `text`, `sender`, `none`, or `default`, which means `none` for encrypted apps and rooms bound to regions, and otherwise `text`."),
				"webpush": service("Web Push and UnifiedPush.", nested{
					"subject": required("Whom push services can contact: a `mailto:` address or an `https:` URL, at a public domain."),
					"private_key": schema.StringAttribute{
						Optional: true, Sensitive: true,
						MarkdownDescription: "A VAPID key to import, in base64url or PEM. Subscriptions of another key stop working. Without it, the app keeps its key.",
					},
				}),
				"apns": service("The Apple Push Notification service.", nested{
					"key":          keyFile("The text of the `.p8` file."),
					"key_id":       required("The ID of the key."),
					"team_id":      required("The ID of the developer team."),
					"topic":        required("The app's bundle ID."),
					"other_topics": schema.ListAttribute{Optional: true, ElementType: types.StringType, MarkdownDescription: "Further bundle IDs that a device may name."},
					"url":          optional("Replaces Apple's servers."),
				}),
				"fcm": service("Firebase Cloud Messaging.", nested{
					"service_account": keyFile("The text of the service account's JSON key file. Terraform notices a change to another account, but not to another key."),
					"url":             optional("Replaces Google's server."),
				}),
				"webpush_public_key": told("With `webpush`: the public VAPID key that browsers subscribe with."),
			},
		},
		create: func(ctx context.Context, m *mesh, is *push) error { return setPush(ctx, m, is, new(push)) },
		read:   readPush, update: setPush, check: checkPush,
		remove: func(ctx context.Context, m *mesh, is *push) error {
			rest := &push{App: is.App}
			if is.Privacy != nil {
				rest.Privacy = new(defaultPrivacy)
			}
			return setPush(ctx, m, rest, is)
		},
		replan: func(plan, was attributes) error {
			if !plan["webpush"].IsKnown() || plan["webpush"].IsNull() != was["webpush"].IsNull() || !vapidKey(plan).Equal(vapidKey(was)) {
				plan["webpush_public_key"] = tftypes.NewValue(tftypes.String, tftypes.UnknownValue)
			}
			return nil
		},
	}
}

// vapidKey returns the value of webpush.private_key.
func vapidKey(resource attributes) tftypes.Value {
	var webPush map[string]tftypes.Value
	if resource["webpush"].IsNull() || resource["webpush"].As(&webPush) != nil {
		return tftypes.NewValue(tftypes.String, nil)
	}
	return webPush["private_key"]
}

func checkPush(_ context.Context, _ *mesh, is, _ *push) error {
	if is.WebPush != nil && !strings.HasPrefix(is.WebPush.Subject, "mailto:") && !strings.HasPrefix(is.WebPush.Subject, "https://") {
		return errors.New("webpush.subject must be a mailto: address or an https: URL")
	}
	if is.APNs != nil {
		if block, _ := pem.Decode([]byte(*is.APNs.Key)); block == nil {
			return errors.New("apns.key must be the text of the .p8 file, not its path")
		}
	}
	if is.FCM != nil && is.FCM.account() == (serviceAccount{}) {
		return errors.New("fcm.service_account must be the text of a service account's JSON key file")
	}
	return oneOf("privacy", is.Privacy, "text", "sender", "none", defaultPrivacy)
}

type serviceAccount struct {
	ProjectID   string `json:"project_id"`
	ClientEmail string `json:"client_email"`
}

// account returns the account of the key file, or nothing if the file is invalid.
func (f *fcm) account() (a serviceAccount) {
	if json.Unmarshal([]byte(valueOf(f.ServiceAccount)), &a) != nil {
		return serviceAccount{}
	}
	return a
}

// setPush writes the services of is, and turns off those that only was has.
func setPush(ctx context.Context, m *mesh, is, was *push) error {
	request := *is
	for name, removed := range map[string]bool{
		"webpush": was.WebPush != nil && is.WebPush == nil, "apns": was.APNs != nil && is.APNs == nil, "fcm": was.FCM != nil && is.FCM == nil,
	} {
		if removed {
			request.Remove = append(request.Remove, name)
		}
	}
	return m.call(ctx, "PushService/ConfigurePush", request, &struct{}{})
}

// readPush refreshes the services that the state has.
func readPush(ctx context.Context, m *mesh, is *push) error {
	var shown struct {
		Enabled bool
		Privacy *string
		WebPush *struct{ Subject, PublicKey string }
		APNs    *apns
		FCM     *struct {
			ProjectID, ClientEmail string
			URL                    *string
		}
	}
	if err := m.call(ctx, "PushService/GetPushConfig", fields{"app": is.App}, &shown); err != nil {
		return err
	}
	if !shown.Enabled {
		return errGone
	}
	old := *is
	*is = push{App: is.App, Privacy: shown.Privacy}
	if s := shown.WebPush; s != nil && old.WebPush != nil {
		same := old.PublicKey.ValueString() == "" || old.PublicKey.ValueString() == s.PublicKey
		is.WebPush, is.PublicKey = &webPush{s.Subject, storedSecret(old.WebPush.PrivateKey, same)}, types.StringValue(s.PublicKey)
	}
	if s := shown.APNs; s != nil && old.APNs != nil {
		s.Key, s.URL = old.APNs.Key, serverURL(old.APNs.URL, s.URL)
		if len(s.OtherTopics)+len(old.APNs.OtherTopics) == 0 {
			s.OtherTopics = old.APNs.OtherTopics // null and [] differ for Terraform
		}
		is.APNs = s
	}
	if s := shown.FCM; s != nil && old.FCM != nil {
		same := old.FCM.account() == serviceAccount{s.ProjectID, s.ClientEmail}
		is.FCM = &fcm{storedSecret(old.FCM.ServiceAccount, same), serverURL(old.FCM.URL, s.URL)}
	}
	return nil
}

// serverURL returns the cluster's URL, or the state's if that only adds a final slash.
func serverURL(state, cluster *string) *string {
	if strings.TrimRight(valueOf(state), "/") == valueOf(cluster) {
		return state
	}
	return cluster
}

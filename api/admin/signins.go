package admin

var (
	// CreateInvitation creates a link that signs one device in to an app's web chat.
	CreateInvitation = Define[CreateInvitationArgs, Invitation](Spec{Name: "signins.invite", Permission: AppManage, Audit: AuditLeadingArgs})
	// MailInvitation mails such a link, and shows it to nobody. Accepting it verifies the address.
	MailInvitation = Define[MailInvitationArgs, MailedInvitation](Spec{
		Name: "signins.mail", Permission: AppManage, Audit: AuditLeadingArgs,
	})
	// ImportAddress records the unverified address of an imported user, so that inviting the address mails
	// that user's invitation instead of creating another user. It sends nothing. It skips whom
	// [MailInvitationArgs.NewOnly] skips, and then returns the reason.
	ImportAddress = Define[ImportAddressArgs, string](Spec{
		Name: "signins.address.import", Permission: AppManage, Audit: AuditFirstArg,
	})
	// SignIns returns a user's devices and open invitations, oldest first.
	SignIns = Define[SignInsArgs, []SignIn](Spec{Name: "signins", Permission: RoomRead})
	// EndSignIn signs a device out or cancels an invitation, and reports whether it existed.
	EndSignIn = Define[EndSignInArgs, bool](Spec{Name: "signins.end", Permission: RoomSend, Audit: AuditAllArgs})
)

// CreateInvitationArgs are the arguments of [CreateInvitation].
type CreateInvitationArgs struct {
	App    string `arg:"app"`
	User   string
	Origin string // where the browser reaches a node
	ValidS uint32 `arg:"optional"` // 0 = the default
	Home   string `arg:"optional"` // becomes the user's home
	Name   string `arg:"optional"` // becomes the user's display name
}

// Invitation is the result of [CreateInvitation].
type Invitation struct {
	User    string `json:"user"`
	ID      string `json:"id"`
	URL     string `json:"url"`
	Expires int64  `json:"expires_ms"`
}

// MailInvitationArgs are the arguments of [MailInvitation]. The audit log has the first three.
type MailInvitationArgs struct {
	App     string `arg:"app"`
	User    string
	ValidS  uint32 // 0 = the default
	Address string
	Home    string `arg:"optional"` // becomes the user's home
	Name    string `arg:"optional"` // becomes the user's display name
	// NewOnly skips a user who has signed in before or has another invitation, and a mail that is still valid.
	NewOnly bool `arg:"flag=new-only"`
}

// MailedInvitation is the result of [MailInvitation].
type MailedInvitation struct {
	User    string `json:"user"`
	Address string `json:"address"`
	Expires int64  `json:"expires_ms,omitzero"`
	// Skipped says why NewOnly has prevented the mail.
	Skipped string `json:"skipped,omitzero"`
}

// ImportAddressArgs are the arguments of [ImportAddress].
type ImportAddressArgs struct {
	App           string `arg:"app"`
	User, Address string
}

// SignInsArgs are the arguments of [SignIns].
type SignInsArgs struct {
	User string `arg:"optional"` // "" = the caller
}

// SignIn is a signed-in device, or an open invitation.
type SignIn struct {
	ID       string `json:"id"`
	Device   string `json:"device,omitzero"`
	Created  int64  `json:"created_ms"`
	LastUsed int64  `json:"last_used_ms,omitzero"` // accurate to a day; 0 for an open invitation
	Expires  int64  `json:"expires_ms"`
}

// EndSignInArgs are the arguments of [EndSignIn].
type EndSignInArgs struct {
	ID   string
	User string `arg:"optional"` // "" = the caller
}

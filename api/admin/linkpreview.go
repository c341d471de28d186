package admin

// LinkPreviewArgs are the arguments of LinkPreview.
type LinkPreviewArgs struct {
	Room string `arg:"room"`
	Seq  uint64 `arg:"bits=53"`
	// Link is spelled as in the message's text. It starts with "http://", "https://" or "www.".
	Link string
	// Thread is the root of the thread in which the message is a reply.
	Thread uint64 `arg:"optional,bits=53"`
}

// LinkPreviewInfo describes a web page, and is zero if the page has no preview. The page's author
// chooses the texts, so never treat them as HTML.
type LinkPreviewInfo struct {
	Title       string `json:"title,omitzero"`
	Description string `json:"description,omitzero"`
	// Image is the data URL of a square JPEG or PNG image.
	Image string `json:"image,omitzero"`
	// Disabled means that this node serves no previews for the app.
	Disabled bool `json:"disabled,omitzero"`
}

// LinkPreview describes the page behind a link in a message that the caller can read.
var LinkPreview = Define[LinkPreviewArgs, LinkPreviewInfo](Spec{Name: "messages.link-preview", Permission: RoomRead})

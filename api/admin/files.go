package admin

// BeginUploadArgs are the arguments of BeginUpload.
type BeginUploadArgs struct {
	Room   string `arg:"room"`
	Name   string
	Size   int64  // bytes
	SHA256 string // in hex
	Type   string `arg:"optional"` // the media type
}

// UploadInfo is the result of BeginUpload.
type UploadInfo struct {
	FileID string `json:"file_id"`
	// URL is relative to the address of any node. It accepts tus 1.0 or a PUT.
	URL     string `json:"url"`
	UntilMs int64  `json:"until_ms"`
}

// ShowFileArgs are the arguments of ShowFile.
type ShowFileArgs struct {
	Room   string `arg:"room"`
	FileID string
}

// FileInfo describes an attachment of a room.
type FileInfo struct {
	FileID string `json:"file_id"` // its SHA-256, in hex
	Name   string `json:"name"`
	Size   int64  `json:"size"`
	Mime   string `json:"mime"`
	Width  int    `json:"w,omitempty"`
	Height int    `json:"h,omitempty"`
	// URL and Thumbnail are relative to the address of any node, and valid until UntilMs.
	URL       string `json:"url"`
	Thumbnail string `json:"thumbnail,omitempty"`
	UntilMs   int64  `json:"until_ms"`
}

var (
	// BeginUpload returns a signed URL to which an attachment for a room can be uploaded.
	BeginUpload = Define[BeginUploadArgs, UploadInfo](Spec{Name: "upload.begin", Permission: RoomSend})
	// ShowFile describes an attachment and returns signed URLs to download it.
	ShowFile = Define[ShowFileArgs, FileInfo](Spec{Name: "files.show", Permission: RoomReadWithGuests})
)

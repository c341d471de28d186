package admin

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/starling-im/starling/wire"
)

// KnowledgeHit is a passage of a document that matches a search.
type KnowledgeHit struct {
	// Source is the name under which the document was added.
	Source string `json:"source"`
	// Score orders the hits of one search; higher is better.
	Score float64 `json:"score"`
	// Text is the passage, preceded by the headings above it.
	Text string `json:"text"`
}

// KnowledgeDocument is the text of a document, or one piece of a text that is too long for a frame.
type KnowledgeDocument struct {
	// Source names the document in its knowledge base. Adding a source again replaces it.
	Source string `json:"source"`
	// Text is Markdown or plain text.
	Text  string          `json:"text"`
	Piece *KnowledgePiece `json:"piece,omitempty"`
}

// KnowledgePiece places a piece in its text. Send the pieces in order: the document appears with the last one.
type KnowledgePiece struct {
	// Upload is a random ID that the pieces share.
	Upload string `json:"upload"`
	// Offset is in bytes. Size and SHA256 describe the whole text.
	Offset int    `json:"offset"`
	Size   int    `json:"size"`
	SHA256 string `json:"sha256"`
}

// KnowledgeBatch holds the documents of one call. It is an object, so that the audit log omits it.
type KnowledgeBatch struct {
	Documents []KnowledgeDocument `json:"documents"`
}

// The limits of knowledge bases that clients need.
const (
	// MaxKnowledgeBatch limits the documents or sources of one call.
	MaxKnowledgeBatch = 500
	// MaxKnowledgeText limits the text of a document, in bytes.
	MaxKnowledgeText = 8 << 20
	// MaxKnowledgeSource limits the name of a document, in bytes.
	MaxKnowledgeSource = 512
)

// CheckKnowledgeSource returns an error if a document cannot have this name.
func CheckKnowledgeSource(source string) error {
	if source == "" || len(source) > MaxKnowledgeSource || !utf8.ValidString(source) || strings.ContainsFunc(source, unicode.IsControl) {
		return wire.Errorf(wire.CodeBadRequest, "invalid source %.80q: must be 1 to %d bytes of UTF-8 without control characters", source, MaxKnowledgeSource)
	}
	return nil
}

// AddKnowledgeArgs are the arguments of AddKnowledge.
type AddKnowledgeArgs struct {
	App   string `arg:"app"`
	Base  string
	Batch KnowledgeBatch `arg:"json"`
}

// RestoreKnowledgeArgs are the arguments of RestoreKnowledge.
type RestoreKnowledgeArgs struct {
	App, Base string
	Mode      string         // RestorePlan or RestoreApply
	Archived  ArchivedBase   `arg:"json"`
	Batch     KnowledgeBatch `arg:"json"`
}

// ArchivedBase identifies a knowledge base of a backup.
type ArchivedBase struct {
	// Seq, MsgID and TimeMs are those of the event that created it.
	Seq    uint64 `json:"seq"`
	MsgID  string `json:"msg_id"`
	TimeMs int64  `json:"time_ms"`
	// Version is the message ID of the backup's last change to any knowledge base of the app.
	Version string `json:"version"`
}

// KnowledgeAdded is the result of AddKnowledge. It counts a document in pieces at its last piece.
type KnowledgeAdded struct {
	Added     int `json:"added"`
	Replaced  int `json:"replaced"`
	Unchanged int `json:"unchanged"`
}

// RemoveKnowledgeArgs are the arguments of RemoveKnowledge.
type RemoveKnowledgeArgs struct {
	App  string `arg:"app"`
	Base string
	// Sources are names of documents, or folders that their names start with.
	Sources []string `arg:"json"`
	// All removes the knowledge base itself.
	All bool `arg:"flag=all"`
}

// KnowledgeRemoved is the result of RemoveKnowledge.
type KnowledgeRemoved struct {
	Removed int `json:"removed"`
	// Missing are the positions of the sources that matched no document.
	Missing []int `json:"missing,omitempty"`
}

// KnowledgeBase describes a knowledge base.
type KnowledgeBase struct {
	Name      string `json:"name"`
	Documents int    `json:"documents"`
	Bytes     int    `json:"bytes"`
}

// KnowledgeSourcesArgs are the arguments of KnowledgeSources.
type KnowledgeSourcesArgs struct {
	App   string `arg:"app"`
	Base  string
	After string `arg:"optional"`
}

// KnowledgeSource describes a document.
type KnowledgeSource struct {
	Source   string `json:"source"`
	Bytes    int    `json:"bytes"`
	Passages int    `json:"passages"`
	SHA256   string `json:"sha256"`
	AddedMs  int64  `json:"added_ms"`
}

// KnowledgePage is the result of KnowledgeSources.
type KnowledgePage struct {
	Sources []KnowledgeSource `json:"sources"`
	More    bool              `json:"more,omitzero"`
}

// SearchKnowledgeArgs are the arguments of SearchKnowledge.
type SearchKnowledgeArgs struct {
	App   string `arg:"app"`
	Base  string
	Query string
	// Limit is the number of hits; 0 means 10.
	Limit int `arg:"optional"`
}

// KnowledgeResult is the result of SearchKnowledge.
type KnowledgeResult struct {
	Hits []KnowledgeHit `json:"hits"`
	// Warning says why the hits may be outdated, or were ranked without embeddings.
	Warning string `json:"warning,omitempty"`
}

// EmbeddingModel names a model of an OpenAI-compatible server. The zero value means none.
type EmbeddingModel struct {
	URL   string `json:"url,omitempty"`
	Model string `json:"model,omitempty"`
	Key   string `json:"key,omitempty"`
	// The prefixes precede each text, for models that are trained with them.
	QueryPrefix   string `json:"query_prefix,omitempty"`
	PassagePrefix string `json:"passage_prefix,omitempty"`
}

// SetEmbeddingModelArgs are the arguments of SetEmbeddingModel.
type SetEmbeddingModelArgs struct {
	App   string         `arg:"app"`
	Model EmbeddingModel `arg:"json"`
}

// EmbeddingStatus describes an app's embedding model, and how far its passages are embedded.
type EmbeddingStatus struct {
	URL        string `json:"url"`
	Model      string `json:"model"`
	HasKey     bool   `json:"has_key"`
	Dimensions int    `json:"dimensions"`
	Embedded   int    `json:"embedded"`
	Pending    int    `json:"pending"`
	// Failure is why the answering node's last attempt to embed them failed.
	Failure string `json:"failure,omitempty"`

	QueryPrefix   string `json:"query_prefix,omitempty"`
	PassagePrefix string `json:"passage_prefix,omitempty"`
}

// The operations on knowledge bases.
var (
	// AddKnowledge stores documents, and creates the knowledge base if necessary. Repeating it is safe.
	AddKnowledge = Define[AddKnowledgeArgs, KnowledgeAdded](Spec{Name: "knowledge.add", Permission: AppManage, Audit: AuditLeadingArgs})
	// RestoreKnowledge adds documents of a backup's knowledge base, unless the app has one of that name or has
	// removed it since. A call without documents completes it. The result is empty if it was complete before.
	RestoreKnowledge = Define[RestoreKnowledgeArgs, RestoredItem](Spec{
		Name: "restore.knowledge", Permission: OperatorManage, Audit: AuditLeadingArgs,
	})
	// RemoveKnowledge deletes documents or a whole knowledge base.
	RemoveKnowledge = Define[RemoveKnowledgeArgs, KnowledgeRemoved](Spec{Name: "knowledge.remove", Permission: AppManage, Audit: AuditFirstArg})
	// KnowledgeBases lists an app's knowledge bases by name.
	KnowledgeBases = Define[AppArgs, []KnowledgeBase](Spec{Name: "knowledge", Permission: AppRead})
	// KnowledgeSources returns a page of documents, sorted by source.
	KnowledgeSources = Define[KnowledgeSourcesArgs, KnowledgePage](Spec{Name: "knowledge.sources", Permission: AppRead})
	// SearchKnowledge returns the best passages for a query.
	SearchKnowledge = Define[SearchKnowledgeArgs, KnowledgeResult](Spec{Name: "knowledge.search", Permission: AppRead})
	// SetEmbeddingModel tests a model and stores it for all knowledge bases of an app.
	SetEmbeddingModel = Define[SetEmbeddingModelArgs, EmbeddingStatus](Spec{Name: "knowledge.model.set", Permission: AppManage, Audit: AuditLeadingArgs, Throttled: true})
	// Embeddings returns the state of an app's embeddings.
	Embeddings = Define[AppArgs, EmbeddingStatus](Spec{Name: "knowledge.model", Permission: AppRead})
	// EmbedKnowledge starts to embed the pending passages, and waits a few seconds for that to end.
	EmbedKnowledge = Define[AppArgs, EmbeddingStatus](Spec{Name: "knowledge.embed", Permission: AppManage, Audit: AuditFirstArg})
)

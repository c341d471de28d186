package admin

// KnowledgeHit is a passage of a document that matches a search.
type KnowledgeHit struct {
	// Source is the name under which the document was added.
	Source string `json:"source"`
	// Score orders the hits of one search; higher is better.
	Score float64 `json:"score"`
	// Text is the passage, preceded by the headings above it.
	Text string `json:"text"`
}

package admin

// PreviewLocality estimates where an app's busiest rooms would move with locality, from the sends that
// the nodes have counted in the last day or two.
var PreviewLocality = Define[PreviewLocalityArgs, LocalityPreview](Spec{Name: "apps.locality", Permission: OperatorRead})

// PreviewLocalityArgs are the arguments of [PreviewLocality].
type PreviewLocalityArgs struct {
	App string
	// AnyRegion assumes that the app allows all regions.
	AnyRegion bool `arg:"flag=any-region"`
}

// LocalityPreview is the result of [PreviewLocality].
type LocalityPreview struct {
	App     string `json:"app"`
	Enabled bool   `json:"enabled"`
	// Regions are those to which rooms without a rule may move.
	Regions []string `json:"regions"`
	// Sends counts the measured sends. Of those, Local were made in their room's region, and LocalAfter
	// would be after the moves.
	Sends      uint64 `json:"sends"`
	Local      uint64 `json:"local"`
	LocalAfter uint64 `json:"local_after"`
	// SavedMs is the time that the moves would save, on average over all those sends.
	SavedMs float64       `json:"saved_ms"`
	Moves   []PlannedMove `json:"moves"`
}

// PlannedMove counts the rooms, including inboxes, that would move between two regions, and their sends.
type PlannedMove struct {
	From  string `json:"from"`
	To    string `json:"to"`
	Rooms int    `json:"rooms"`
	Sends uint64 `json:"sends"`
}

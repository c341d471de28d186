package peerop

// The operations of revocation logs. They need feature level 5.
var (
	// RevocationPage returns a part of the receiving node's copy of an app's log.
	RevocationPage = define[RevocationPageArgs, Revocations]("revocations.page")
	// AppendRevocations adds a site's entries to an app's log.
	AppendRevocations = define[AppendRevocationsArgs, struct{}]("revocations.append")
)

// RevocationPageArgs name the position that the caller has reached.
type RevocationPageArgs struct {
	App          string
	Epoch, After uint64
	// Newest asks for all entries that were stored before the call.
	Newest bool `arg:"flag=newest"`
}

// Revocations are the entries up to a position. In another epoch than the caller's they begin at the start.
type Revocations struct {
	Entries string `json:"entries,omitzero"` // see entry.Encode
	Epoch   uint64 `json:"epoch"`
	Upto    uint64 `json:"upto"`
	More    bool   `json:"more,omitzero"`
}

// AppendRevocationsArgs are the arguments of [AppendRevocations].
type AppendRevocationsArgs struct{ App, Entries string }

package peerop

import "github.com/starling-im/starling/api/admin"

// NodeLoad is one node's part of its region's load.
type NodeLoad struct {
	Time int64 `json:"t"` // the node's clock, in Unix seconds
	// Young is set if the node started less than admin.LoadStep ago.
	Young bool `json:"young,omitzero"`
	// Values are in the order of admin.LoadSeries.
	Values admin.LoadValues `json:"values"`
}

// LoadRecord is a part of a region's load history, in the format of package predict.
type LoadRecord struct {
	ID   uint32 `json:"id"`
	Data []byte `json:"data,omitempty"`
}

// LoadRegionArgs are the arguments of LoadChecksums.
type LoadRegionArgs struct {
	Region string
}

// MergeLoadArgs are the arguments of AppendLoad and ExchangeLoad.
type MergeLoadArgs struct {
	Region string
	Record LoadRecord `arg:"json"`
}

var (
	// CurrentLoad returns the load of the receiving node.
	CurrentLoad = define[admin.NoArgs, NodeLoad]("forecast.load.here")
	// AppendLoad merges a record with a new sample into the receiving node's
	// history of a region, and returns a checksum of that history.
	AppendLoad = define[MergeLoadArgs, uint32]("forecast.append.here")
	// LoadChecksums returns the checksum of each record of a region, by ID.
	LoadChecksums = define[LoadRegionArgs, map[uint32]uint32]("forecast.checksums.here")
	// ExchangeLoad merges a record, which may be empty, into the receiving node's
	// history. It returns the result, without data if that equals the argument.
	ExchangeLoad = define[MergeLoadArgs, LoadRecord]("forecast.exchange.here")

	// Forecast is admin.Forecast on a node of the region.
	Forecast = define[admin.ForecastArgs, admin.RegionForecast]("forecast.here")
	// LoadHistory is admin.LoadHistory on a node that holds the region's history.
	LoadHistory = define[admin.LoadHistoryArgs, admin.LoadRange]("forecast.history.here")
	// ImportLoad is admin.ImportLoad on a node of the region.
	ImportLoad = define[admin.ImportLoadArgs, admin.ImportedLoad]("forecast.import.here")
)

package admin

import (
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"math"
	"time"
)

const (
	// LoadStep is the time between two samples of a region's load.
	LoadStep = 5 * time.Minute
	// LoadRetention is how long samples are kept.
	LoadRetention = 35 * 24 * time.Hour
)

// The series of the load history. Each is a total over the nodes of a region.
const (
	SeriesSessions   = "sessions"     // open client sessions
	SeriesMessages   = "messages"     // accepted sends per second
	SeriesDeliveries = "deliveries"   // delivered events per second
	SeriesCPU        = "cpu"          // busy cores
	SeriesMemory     = "memory_bytes" // memory of the node processes
	SeriesDisk       = "disk_bytes"   // not available on the disks of the data folders
)

// LoadSeries returns the names of all series.
func LoadSeries() []string {
	return []string{SeriesSessions, SeriesMessages, SeriesDeliveries, SeriesCPU, SeriesMemory, SeriesDisk}
}

// The values of ScalingAdvice.Mode.
const (
	ScalingAdvising = "advising" // the wanted nodes follow the present load only
	ScalingActive   = "active"   // the wanted nodes follow the forecast too
)

// ForecastArgs are the arguments of Forecast.
type ForecastArgs struct {
	Region string `arg:"optional"` // "" = the region of the node that is asked
}

// RegionForecast is the load forecast of one region. Times are in Unix seconds.
type RegionForecast struct {
	Region string `json:"region"`
	// Regions lists all regions that have nodes. Each needs its own call.
	Regions []string `json:"regions"`
	Node    string   `json:"node"` // which computed the forecast
	Time    int64    `json:"t"`
	// HistoryDays is the number of session samples, in days. Gaps do not count.
	HistoryDays float64          `json:"history_days"`
	Scaling     ScalingAdvice    `json:"scaling"`
	Series      []SeriesForecast `json:"series"` // sessions, messages and disk_bytes
	Anomalies   []LoadAnomaly    `json:"anomalies"`
}

// SeriesForecast is the recent past and the forecast of one series.
type SeriesForecast struct {
	Name string `json:"name"`
	// History has the samples of the last 24 hours, LoadStep apart. Missing ones are left out.
	History []LoadSample `json:"history"`
	// Curve covers the next 24 hours, with a point every 30 minutes. It is empty
	// if there are too few recent samples.
	Curve []ForecastPoint `json:"curve"`
	// Accuracy has one entry for each horizon that has been scored, shortest first.
	Accuracy []ForecastAccuracy `json:"accuracy"`
}

// LoadSample is the value of a series at one time.
type LoadSample struct {
	Time  int64   `json:"t"`
	Value float64 `json:"value"`
}

// ForecastPoint is the forecast for one time, with its 10, 90 and 99 % quantiles.
type ForecastPoint struct {
	Time  int64   `json:"t"`
	Value float64 `json:"value"`
	Q10   float64 `json:"q10"`
	Q90   float64 `json:"q90"`
	Q99   float64 `json:"q99"`
}

// ForecastAccuracy compares the mean absolute error of recent forecasts with
// that of two naive rules: the last value, and the value one week earlier.
type ForecastAccuracy struct {
	HorizonSeconds int64   `json:"horizon_seconds"`
	Samples        int     `json:"samples"`
	MAE            float64 `json:"mae"`
	LastValueMAE   float64 `json:"last_value_mae"`
	LastWeekMAE    float64 `json:"last_week_mae"`
	UnderQ90       float64 `json:"under_q90"` // the fraction of values at or below Q90
}

// ScalingAdvice says how many nodes a region should have.
type ScalingAdvice struct {
	Mode   string `json:"mode"`
	Reason string `json:"reason"` // for the mode, as a phrase for people
	// Sessions and PresentNodes are the region's open sessions and serving nodes.
	Sessions     int `json:"sessions"`
	PresentNodes int `json:"present_nodes"`
	// NeededNodes carry the present sessions, and AdvisedNodes also the forecast
	// ones. WantedNodes, which drives autoscalers, is NeededNodes in the mode
	// ScalingAdvising and AdvisedNodes in the mode ScalingActive.
	NeededNodes  int `json:"needed_nodes"`
	AdvisedNodes int `json:"advised_nodes"`
	WantedNodes  int `json:"wanted_nodes"`
	// These three are the node's settings.
	SessionsPerNode int   `json:"sessions_per_node"`
	MinNodes        int   `json:"min_nodes"`
	LeadSeconds     int64 `json:"lead_seconds"`
	// Savings is nil until the advice has been scored for a day.
	Savings *ScalingSavings `json:"savings,omitempty"`
}

// ScalingSavings is the result of replaying the advice against the sessions of
// up to seven days. It does not depend on how many nodes really ran.
type ScalingSavings struct {
	Hours     float64 `json:"hours"`      // that were scored
	NodeHours float64 `json:"node_hours"` // when following the advice
	// ShortRatio is the fraction of the time with fewer nodes than needed.
	ShortRatio float64 `json:"short_ratio"`
	// SavedVsPeak is the node-hours saved against a fixed number of nodes that
	// carries the period's peak. SavedVsReactive is the same against a scaler that
	// adds to the present load the smallest margin that, in hindsight, leaves it
	// short 1 % of the time. Both are negative if the advice costs more.
	SavedVsPeak     float64 `json:"saved_vs_peak"`
	SavedVsReactive float64 `json:"saved_vs_reactive"`
}

// LoadAnomaly is a sample outside the usual range of its series, Low to High.
type LoadAnomaly struct {
	Series string  `json:"series"`
	Time   int64   `json:"t"`
	Value  float64 `json:"value"`
	Low    float64 `json:"low"`
	High   float64 `json:"high"`
}

// LoadHistoryArgs are the arguments of LoadHistory.
type LoadHistoryArgs struct {
	Series string
	Region string `arg:"optional"` // "" = the region of the node that is asked
}

// LoadRange holds consecutive samples of one series, LoadStep apart.
type LoadRange struct {
	Start  int64      `json:"start"` // in Unix seconds, a multiple of LoadStep
	Values LoadValues `json:"values"`
}

// LoadValues are samples, with NaN for a missing one. In JSON they are the base64
// of big-endian 32-bit floats, so that those of LoadRetention fit in one frame.
type LoadValues []float32

// MarshalText implements encoding.TextMarshaler.
func (v LoadValues) MarshalText() ([]byte, error) {
	packed := make([]byte, 0, 4*len(v))
	for _, value := range v {
		packed = binary.BigEndian.AppendUint32(packed, math.Float32bits(value))
	}
	return base64.StdEncoding.AppendEncode(nil, packed), nil
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (v *LoadValues) UnmarshalText(text []byte) error {
	packed, err := base64.StdEncoding.AppendDecode(nil, text)
	if err != nil {
		return err
	}
	if len(packed)%4 != 0 {
		return fmt.Errorf("%d bytes are not a list of 32-bit floats", len(packed))
	}
	*v = make(LoadValues, len(packed)/4)
	for i := range *v {
		(*v)[i] = math.Float32frombits(binary.BigEndian.Uint32(packed[4*i:]))
	}
	return nil
}

// ImportLoadArgs are the arguments of ImportLoad.
type ImportLoadArgs struct {
	Series  string
	Region  string    `arg:"optional"` // "" = the region of the node that is asked
	Samples LoadRange `arg:"json"`
}

// ImportedLoad is the result of ImportLoad.
type ImportedLoad struct {
	Region  string `json:"region"`
	Series  string `json:"series"`
	Samples int    `json:"samples"` // that were stored: those of the last LoadRetention
	Copies  int    `json:"copies"`  // nodes that have stored them so far
}

var (
	// Forecast returns the load forecast and the scaling advice of one region.
	Forecast = Define[ForecastArgs, RegionForecast](Spec{Name: "forecast", Permission: OperatorRead})
	// LoadHistory returns all samples of one series of a region.
	LoadHistory = Define[LoadHistoryArgs, LoadRange](Spec{Name: "forecast.history", Permission: OperatorRead})
	// ImportLoad replaces the imported samples of one series of a region. They
	// apply wherever the cluster has measured none.
	ImportLoad = Define[ImportLoadArgs, ImportedLoad](Spec{Name: "forecast.import", Permission: OperatorManage, Audit: AuditLeadingArgs})
)

package predict

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// curveSlots is the distance between the points of a curve: 30 minutes. With it,
// a forecast fits in one frame.
const curveSlots = 6

// regions returns the sorted regions that have a registered node.
func (s *Service) regions() []string {
	regions, state := []string{s.cluster.Region}, s.cluster.State()
	for _, n := range state.Nodes() {
		if !state.IsRevoked(n.ID) {
			regions = append(regions, n.Region)
		}
	}
	slices.Sort(regions)
	return slices.Compact(regions)
}

// serverOf returns the node that serves operations about a region: see inRegion.
func (s *Service) serverOf(region string, anyHolder bool) (string, error) {
	inside, outside := s.holders(region)
	switch regions := s.regions(); {
	case region == s.cluster.Region:
		return s.cluster.Node, nil
	case len(inside) > 0:
		return inside[0], nil
	case anyHolder && len(outside) > 0:
		return outside[0], nil
	case slices.Contains(regions, region):
		return "", wire.Errorf(wire.CodeUnavailable, "no node of region %q is reachable", region)
	default:
		return "", unknownRegion(region, regions)
	}
}

func unknownRegion(region string, regions []string) error {
	return wire.Errorf(wire.CodeNotFound, "region %.64q has no nodes: the regions are %s", region, strings.Join(regions, ", "))
}

func parseSeries(name string) (int, error) {
	series := slices.Index(admin.LoadSeries(), name)
	if series < 0 {
		return 0, wire.Errorf(wire.CodeBadRequest, "unknown series %.64q: must be one of %s", name, strings.Join(admin.LoadSeries(), ", "))
	}
	return series, nil
}

// short rounds a value to the precision of the samples, so that its JSON is short.
func short(value float64) float64 {
	rounded, _ := strconv.ParseFloat(strconv.FormatFloat(value, 'g', 7, 64), 64)
	return rounded
}

func (s *Service) handleForecast(ctx context.Context, _ relay.Peer, _ admin.ForecastArgs) (admin.RegionForecast, error) {
	s.poll(ctx)
	s.updateModels()
	open, _ := s.presentSessions()
	h := s.history(s.cluster.Region)
	s.modelMu.Lock()
	defer s.modelMu.Unlock()
	o := s.outlook.Load()
	f := admin.RegionForecast{
		Region: s.cluster.Region, Regions: s.regions(), Node: s.cluster.Node, Time: s.cluster.Now().Unix(),
		HistoryDays: o.days(), Scaling: s.advice(o, open), Anomalies: []admin.LoadAnomaly{},
	}
	for _, series := range forecastSeries {
		f.Series = append(f.Series, describe(h, s.models, series, o.slot))
	}
	for _, a := range o.anomalies {
		f.Anomalies = append(f.Anomalies, admin.LoadAnomaly{Series: a.Series, Time: a.Time.Unix(), Value: short(a.Value), Low: short(a.Low), High: short(a.High)})
	}
	return f, nil
}

// describe returns the last and the next day of a series. m may be nil.
func describe(h history, m *models, series int, now int64) admin.SeriesForecast {
	f := admin.SeriesForecast{Name: seriesName(series), History: []admin.LoadSample{}, Curve: []admin.ForecastPoint{}, Accuracy: []admin.ForecastAccuracy{}}
	for slot := now - slotsPerDay + 1; slot <= now; slot++ {
		if value := h.at(series, slot); !isMissing(value) {
			f.History = append(f.History, admin.LoadSample{Time: timeOf(slot).Unix(), Value: short(float64(value))})
		}
	}
	if m == nil || !m.series[series].fresh(now) {
		return f
	}
	model := m.series[series].model
	for slot := now + curveSlots; slot <= now+slotsPerDay; slot += curveSlots {
		p, _ := model.At(timeOf(slot))
		f.Curve = append(f.Curve, admin.ForecastPoint{Time: p.Time.Unix(), Value: short(p.Value), Q10: short(p.Q10), Q90: short(p.Q90), Q99: short(p.Q99)})
	}
	for _, horizon := range m.horizons() {
		if a := model.Accuracy(horizon); a.Samples > 0 {
			f.Accuracy = append(f.Accuracy, admin.ForecastAccuracy{
				HorizonSeconds: int64(horizon / time.Second), Samples: a.Samples,
				MAE: short(a.MAE), LastValueMAE: short(a.LastValueMAE), LastWeekMAE: short(a.LastWeekMAE), UnderQ90: short(a.UnderQ90),
			})
		}
	}
	return f
}

func (s *Service) handleHistory(_ context.Context, _ relay.Peer, a admin.LoadHistoryArgs) (admin.LoadRange, error) {
	series, err := parseSeries(a.Series)
	if err != nil {
		return admin.LoadRange{}, err
	}
	h, now := s.history(a.Region), s.slot()
	if regions := s.regions(); len(h) == 0 && !slices.Contains(regions, a.Region) {
		return admin.LoadRange{}, unknownRegion(a.Region, regions)
	}
	first := h.oldest(now)
	for first <= now && isMissing(h.at(series, first)) {
		first++
	}
	result := admin.LoadRange{Start: timeOf(first).Unix()}
	for slot := first; slot <= now; slot++ {
		result.Values = append(result.Values, h.at(series, slot))
	}
	return result, nil
}

func (s *Service) handleImport(ctx context.Context, _ relay.Peer, a admin.ImportLoadArgs) (admin.ImportedLoad, error) {
	result := admin.ImportedLoad{Region: s.cluster.Region, Series: a.Series}
	series, err := parseSeries(a.Series)
	if err != nil {
		return result, err
	}
	now := s.cluster.Now()
	r := &record{id: uint32(series), imported: now.UnixMilli()}
	if result.Samples, err = r.fill(a.Samples, now); err != nil {
		return result, err
	}
	if old := s.history(s.cluster.Region)[r.id]; old != nil && old.current(slotOf(now)) {
		r.imported = max(r.imported, old.imported+1) // its node's clock may have been ahead
	}
	result.Copies, err = s.publish(ctx, r)
	return result, err
}

// fill checks imported samples, gives r those of the retention period, and returns their number.
func (r *record) fill(samples admin.LoadRange, now time.Time) (kept int, err error) {
	if samples.Start < 0 || samples.Start%slotSeconds != 0 {
		return 0, wire.Errorf(wire.CodeBadRequest, "start is %d: must be in Unix seconds, and a multiple of %d", samples.Start, slotSeconds)
	}
	newest := slotOf(now.Add(admin.LoadStep/2 + maxClockError)) // times are rounded to the nearest slot
	r.first, r.columns = newest, [][]float32{nil}
	var values []float32
	for i, value := range samples.Values {
		switch slot := samples.Start/slotSeconds + int64(i); {
		case isMissing(value):
		case slot > newest:
			return 0, wire.Errorf(wire.CodeBadRequest, "the sample of %s is in the future: it is now %s", utc(timeOf(slot)), utc(now))
		case !isLoad(value):
			return 0, wire.Errorf(wire.CodeBadRequest, "the sample of %s is %v: must be finite and not negative", utc(timeOf(slot)), value)
		case slot > newest-keptSlots:
			r.first = min(r.first, slot)
			values = append(append(values, gap(slot-r.first-int64(len(values)))...), value)
			kept++
		}
	}
	if kept == 0 && slices.ContainsFunc(samples.Values, isLoad) {
		return 0, wire.Errorf(wire.CodeBadRequest, "all samples are too old: the history begins at %s", utc(timeOf(newest-keptSlots+1)))
	}
	r.columns[0] = values
	return kept, nil
}

func utc(t time.Time) string { return t.UTC().Format(time.RFC3339) }

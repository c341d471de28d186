package api

import (
	"context"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/gateway/apiv1"
)

func (service) GetForecast(ctx context.Context, r *apiv1.GetForecastRequest) (*apiv1.Forecast, error) {
	f, err := query(ctx, admin.Forecast, admin.ForecastArgs{Region: r.Region})
	if err != nil {
		return nil, err
	}
	response := &apiv1.Forecast{
		Region: f.Region, Regions: f.Regions, Node: f.Node, Time: forecastTime(f.Time), HistoryDays: f.HistoryDays, Scaling: scalingAdvice(f.Scaling),
	}
	for _, s := range f.Series {
		response.Series = append(response.Series, forecastSeries(s))
	}
	for _, a := range f.Anomalies {
		response.Anomalies = append(response.Anomalies, &apiv1.LoadAnomaly{Series: a.Series, Time: forecastTime(a.Time), Value: a.Value, Low: a.Low, High: a.High})
	}
	return response, nil
}

func forecastTime(seconds int64) *timestamppb.Timestamp {
	return timestamppb.New(time.Unix(seconds, 0))
}

func forecastSeries(s admin.SeriesForecast) *apiv1.ForecastSeries {
	series := &apiv1.ForecastSeries{Name: s.Name}
	for _, h := range s.History {
		series.History = append(series.History, &apiv1.LoadSample{Time: forecastTime(h.Time), Value: h.Value})
	}
	for _, p := range s.Curve {
		series.Curve = append(series.Curve, &apiv1.ForecastPoint{Time: forecastTime(p.Time), Value: p.Value, Q10: p.Q10, Q90: p.Q90, Q99: p.Q99})
	}
	for _, a := range s.Accuracy {
		series.Accuracy = append(series.Accuracy, &apiv1.ForecastAccuracy{
			HorizonSeconds: uint32(a.HorizonSeconds), Samples: uint32(a.Samples),
			Mae: a.MAE, LastValueMae: a.LastValueMAE, LastWeekMae: a.LastWeekMAE, UnderQ90: a.UnderQ90,
		})
	}
	return series
}

func scalingAdvice(a admin.ScalingAdvice) *apiv1.ScalingAdvice {
	advice := &apiv1.ScalingAdvice{
		Mode: a.Mode, Reason: a.Reason, Sessions: uint32(a.Sessions), PresentNodes: uint32(a.PresentNodes),
		NeededNodes: uint32(a.NeededNodes), AdvisedNodes: uint32(a.AdvisedNodes), WantedNodes: uint32(a.WantedNodes),
		SessionsPerNode: uint32(a.SessionsPerNode), MinNodes: uint32(a.MinNodes), LeadSeconds: uint32(a.LeadSeconds),
	}
	if s := a.Savings; s != nil {
		advice.Savings = &apiv1.ScalingSavings{
			Hours: s.Hours, NodeHours: s.NodeHours, ShortRatio: s.ShortRatio, SavedVsPeak: s.SavedVsPeak, SavedVsReactive: s.SavedVsReactive,
		}
	}
	return advice
}

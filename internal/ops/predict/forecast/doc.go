// Package forecast predicts a load series from its own past, finds anomalies in it, and turns
// forecasts into node counts.
//
// A [Model] works on the square root of the load, where the noise of a count depends little on its
// size. Its forecast is the median of three online models: Holt-Winters with a daily and a weekly
// season, a weekly profile corrected by its recent residuals, and a ridge regression. Its
// quantiles come from its own past errors. All series share one set of parameters.
//
// The package uses no clock, randomness or I/O. A result depends only on the samples observed so
// far, so replaying them restores a model exactly. An absent, NaN or infinite sample is missing,
// not zero, and the cost of a sample does not depend on the gap before it. Forecasts are finite,
// and Q10 <= Value <= Q90 <= Q99.
//
// No type in this package is safe for concurrent use.
package forecast

// Package pricing reads price files and turns an app's usage into a cost.
//
// It does no I/O. Arithmetic is exact: each line of a cost is rounded once, with
// halves rounded up, and the total is the sum of the rounded lines.
package pricing

import (
	"math/big"
	"slices"
	"strings"

	"github.com/starling-im/starling/api/admin"
)

// quantityDecimals is the precision with which a quantity is shown. Amounts use its exact value.
const quantityDecimals = 12

// Cost is what one app's usage costs. Its numbers are decimal strings.
type Cost struct {
	App      string `json:"app"`
	Since    string `json:"since"`
	Until    string `json:"until"`
	Currency string `json:"currency"`
	// Lines has one entry for each item with a price, in the order of Prices.Items.
	Lines []Line `json:"lines"`
	// Total is empty if the amount of a line is.
	Total string `json:"total"`
	// Unpriced lists the items that the app used and that have no price.
	Unpriced []string `json:"unpriced,omitempty"`
}

// Line is the cost of one item: Quantity units at Price each. Quantity is empty for a stored size that
// is unknown, and then Amount too, unless the item is free.
type Line struct {
	Item     string `json:"item"`
	Quantity string `json:"quantity"`
	Unit     string `json:"unit"`
	Price    string `json:"price"`
	Amount   string `json:"amount"`
}

// Items returns the names of the items that have a price.
func (p *Prices) Items() (names []string) {
	for _, it := range items {
		if _, ok := p.rates[it.name]; ok {
			names = append(names, it.name)
		}
	}
	return names
}

// Cost prices the usage of an app. Storage is priced at its current size, from the app's first day on.
func (p *Prices) Cost(u admin.UsageInfo) Cost {
	c, total := Cost{App: u.App, Since: u.Since, Until: u.Until, Currency: p.currency}, new(big.Rat)
	for _, it := range items {
		used := it.used(u)
		r, priced := p.rates[it.name]
		if !priced {
			if used == nil || used.Sign() > 0 {
				c.Unpriced = append(c.Unpriced, it.name)
			}
			continue
		}
		if used == nil {
			line := Line{Item: it.name, Unit: r.unit, Price: r.text}
			if r.price.Sign() == 0 {
				line.Amount = r.price.FloatString(p.decimals)
			}
			c.Lines = append(c.Lines, line)
			continue
		}
		quantity := used.Quo(used, r.size)
		amount := times(quantity, r.price).FloatString(p.decimals)
		rounded, _ := new(big.Rat).SetString(amount)
		total.Add(total, rounded)
		shown := strings.TrimSuffix(strings.TrimRight(quantity.FloatString(quantityDecimals), "0"), ".")
		c.Lines = append(c.Lines, Line{Item: it.name, Quantity: shown, Unit: r.unit, Price: r.text, Amount: amount})
	}
	if !slices.ContainsFunc(c.Lines, func(l Line) bool { return l.Amount == "" }) {
		c.Total = total.FloatString(p.decimals)
	}
	return c
}

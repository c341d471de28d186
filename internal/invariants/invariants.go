// Package invariants has a build say whether it checks after each step what must always hold,
// which costs too much for production.
//
//	if invariants.Enabled {
//		invariants.Hold(t.check())
//	}
//
// With -tags invariants it does, and ends the process at the first step after which something
// does not hold. Other builds contain none of it.
package invariants

// Hold panics with an error, unless it is nil.
func Hold(err error) {
	if err != nil {
		panic("invariant violated: " + err.Error())
	}
}

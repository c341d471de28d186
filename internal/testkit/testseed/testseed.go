// Package testseed gives tests their random seed. It is fixed, so that every run makes the
// same choices, unless the environment variable STARLING_SEED names another one.
package testseed

import (
	"cmp"
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
)

// Get returns the seed, and logs it so that a failure says how to repeat it.
func Get(t testing.TB) uint64 {
	t.Helper()
	text := cmp.Or(os.Getenv("STARLING_SEED"), "1")
	seed, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		t.Fatalf("invalid STARLING_SEED %q: must be an unsigned integer", text)
	}
	t.Logf("STARLING_SEED=%d", seed)
	return seed
}

// Rand returns a generator that starts from the seed. It is not safe for concurrent use.
func Rand(t testing.TB) *rand.Rand {
	t.Helper()
	return rand.New(rand.NewPCG(Get(t), 0))
}

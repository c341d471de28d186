//go:build !unix

package nodecmd

// mostFiles is how many files this process may have open, 0 if nobody says.
func mostFiles() int { return 0 }

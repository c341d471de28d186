// Package repo holds the tests of the repository's own rules: which package may import
// which, how large the root package, files and functions may be, and style.
package repo

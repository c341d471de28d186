// Package repo holds the tests of the repository's own rules: which package may import
// which, how large packages, files and functions may be, and style.
package repo

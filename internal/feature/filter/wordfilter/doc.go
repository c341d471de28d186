// Package wordfilter finds listed words and links in a text. Its cost is linear
// in the text and does not depend on the size of the lists.
//
// Matching ignores case, width, invisible characters and decorative accents. It
// also sees through look-alike letters, digits for letters, stretched letters
// and words that are spelled out. Vowel signs, tones and voicing marks are part
// of a word.
package wordfilter

// Package jsonscan checks a JSON text and finds its parts without decoding them. It jumps over strings,
// which are most of a prompt or an answer, whereas encoding/json calls a function for each byte.
//
// For code that reads users' JSON, it also finds text that encoding/json would alter, and rewords
// that package's errors.
package jsonscan

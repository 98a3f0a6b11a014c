// Package jsonscan finds the parts of a JSON text without decoding or checking them. It jumps over strings,
// which are most of a prompt or an answer, whereas encoding/json calls a function for each byte.
package jsonscan

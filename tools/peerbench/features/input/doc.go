// Package input makes the records, texts and files of the benchmark of features from a seed.
//
// They are unlike the ASCII prose and the values of 256 bytes on which the other benchmarks run. A record is nested JSON with
// integers, fractions, nulls and lists. A text mixes four scripts, and has characters that JSON must escape.
package input

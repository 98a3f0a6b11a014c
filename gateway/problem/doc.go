// Package problem writes a refusal as an HTTP answer in the form of RFC 9457. The members of the
// refusal are those of `-o json`, and they stand beside the standard ones.
package problem

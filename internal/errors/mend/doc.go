// Package mend corrects a refused call on a key or a queue. The board names only the first obstacle that a call meets,
// so this package looks for all of them, and each interface words the corrected call in its own language.
//
// It only reads. The caller decides whether to make the corrected call.
package mend

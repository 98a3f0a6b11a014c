// Package partway corrects the error of an operation that sends several commands. If the last command fails, its error may say
// that nothing was done, although earlier commands have written. So the client notes each write in the context, and the code
// that reports the result of the whole operation calls Correct.
package partway

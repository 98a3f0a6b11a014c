// Package partway keeps an operation of several commands from saying that nothing was done, when only its
// last command was not done. The client notes each write in the context, and whoever answers for the whole
// operation corrects the error.
package partway

// Package testgc tunes the garbage collector for the packages whose tests take longest.
package testgc

// Package triggercause tells what has become of the write that fired a trigger. The state machine and the server's reads share it.
package triggercause

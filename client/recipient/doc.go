// Package recipient tells apart the names, the keys and the word "all" to which a message can be sent.
package recipient

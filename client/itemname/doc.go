// Package itemname makes the names of items that are posted to a queue without a key.
package itemname

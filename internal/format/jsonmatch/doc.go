// Package jsonmatch filters and sorts JSON values by their members. The Python client's LangGraph store
// applies the same rules itself when it talks to an older node, and its tests compare the two.
package jsonmatch

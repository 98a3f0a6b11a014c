// Package jsonmatch filters and sorts JSON values by their members. The Python client's LangGraph store
// applies the same rules itself where a query cannot express its filter.
package jsonmatch

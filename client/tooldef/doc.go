// Package tooldef defines the tools for keys and shared files, which both the Go client and the gateway offer
// to a model. The client runs them. The tools that only the gateway has are defined in its package toolset.
// Decode reads the input of every tool.
package tooldef

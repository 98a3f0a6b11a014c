// Package mcp serves the tools of package toolset by the Model Context Protocol. One server does so
// in two ways. Handler is the stateless endpoint of a node, where each request says who calls.
// Bridge serves one agent over standard input and output, and keeps that agent's leases alive.
package mcp

// Package faces compares a node of this tree with a node of a release over HTTP and MCP: what each says that it
// offers, and how each answers the same calls. python_api.py does the same for the names of the Python package.
package faces

// Package notready tells apart the reasons for which a node is not ready, so that nobody has to read their wording.
package notready

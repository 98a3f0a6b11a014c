// Package httpapi serves boards as HTTP and JSON.
//
// One table, in routes.go, lists every route. A route names its input, a struct whose tags say
// where each field comes from (input.go), and the shape of its answer (shape.go). The same table
// routes requests, refuses input that a route does not take, and generates /openapi.json.
//
// Handlers reach the board through the caller's client, so roles, hooks and limits apply as they do
// over gRPC. They build their answers with package jsonform, as the command line does.
package httpapi

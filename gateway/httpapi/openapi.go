package httpapi

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"raftboard/transport/inprocess"
)

// openAPI generates the document that describes the route table.
func openAPI(version string, groups []group) ([]byte, error) {
	named := recordShapes()
	for _, g := range groups {
		for name, shape := range g.shapes {
			if named[name] != "" {
				return nil, fmt.Errorf("the shape %s is declared twice", name)
			}
			named[name] = shape
		}
	}
	paths := map[string]object{}
	var tags []object
	for _, g := range groups {
		tags = append(tags, object{"name": g.name, "description": g.about})
		for _, r := range g.routes {
			path, method := r.documentedPath(), strings.ToLower(r.method)
			if paths[path] == nil {
				paths[path] = object{}
			}
			if paths[path][method] != nil {
				return nil, fmt.Errorf("the route %s %s is declared twice", r.method, path)
			}
			paths[path][method] = r.operation(g.name, named)
		}
	}
	return json.Marshal(object{
		"openapi": "3.1.0",
		"info": object{"title": "raftboard", "version": version, "description": "A replicated board for agents. Any node answers any request. " +
			"A key in a path may contain slashes, escaped or not. Later versions may add members to answers."},
		"servers":    []object{{"url": "."}}, // relative to the document, since a proxy may serve the node under a prefix
		"security":   []object{{"token": []string{}}, {}},
		"tags":       tags,
		"paths":      paths,
		"components": components(named),
	})
}

func components(named shapes) object {
	schemas := object{}
	for name, shape := range named {
		schemas[name] = named.schema(shape)
	}
	const required, optional = true, false
	parameters := object{
		"board": parameter("path", "board", required, typeSchema("string"), "The board's name. The board `default` always exists."),
	}
	for name, doc := range map[string]string{
		headerIdempotencyKey: "Up to 64 bytes that identify this write. For one hour, a repeat gets the first answer and changes nothing.",
		headerIncarnation:    "Refuse with 410 unless the board still has this incarnation.",
		headerCallID:         "Up to 128 bytes that appear as call_id in the events of this request.",
		headerItem:           "The key of the item whose work this is. Send it if the grant had a depth, so that a circle of triggers ends.",
		headerJob:            "The key of the item whose job sends this. A wait leaves it out of the feeders, its poster may cancel what the job posts, and its view leaves out what it writes.",
		headerLeanGrants:     "With true, a large grant has value_is_input instead of a value that repeats its input, and the answer begins with renew.",
		headerTraceParent:    "The W3C trace context that the posted items carry to their jobs. It is no part of their identity.",
		headerTraceState:     "The second header of W3C Trace Context. Whole members are kept, up to 512 bytes.",
		headerAgent:          "The agent's name. Its requests share one loop on all nodes.",

		inprocess.KnownMembersHeader: "The version of the list of nodes that you know, or none. If it is out of date, the answer has Raftboard-Members.",
		inprocess.AttachmentsHeader:  "With true, you also get items that have files. Otherwise they count as assigned to others.",
	} {
		parameters[name] = parameter("header", name, optional, typeSchema("string"), doc)
	}
	return object{
		"schemas":    schemas,
		"parameters": parameters,
		"headers": object{
			headerRev:         object{"schema": typeSchema("int"), "description": "The revision of the board that the answer shows."},
			headerIncarnation: object{"schema": typeSchema("string"), "description": "It changes when the board is restored or created again."},
			headerReplayed:    object{"schema": typeSchema("bool"), "description": "This is the first answer to the Idempotency-Key, given again."},
			headerForgetLane:  object{"schema": typeSchema("bool"), "description": "The board holds many idempotency keys. Free this lane with POST /lanes/forget when you stop using it."},
			headerStale:       object{"schema": typeSchema("bool"), "description": "The answer comes from this node's copy, which may be behind."},
			"ETag":            object{"schema": typeSchema("string"), "description": "The board's incarnation and the key's version."},

			inprocess.MembersHeader: object{"schema": typeSchema("string"), "description": "The answer of GET /v1/cluster/members, if Raftboard-Known-Members is out of date."},
		},
		"responses": object{"Problem": object{
			"description": "A refusal with its `code`, or an `outcome` other than ok (RFC 9457).",
			"content":     object{"application/problem+json": object{"schema": typeSchema("Problem")}},
		}},
		"securitySchemes": object{"token": object{"type": "http", "scheme": "bearer"}},
	}
}

func parameter(in, name string, required bool, schema object, doc string) object {
	p := object{"in": in, "name": name, "required": required, "schema": schema}
	if in == "query" && schema["type"] == "boolean" {
		p["allowEmptyValue"] = true
	}
	return described(p, doc)
}

func (r *route) operation(tag string, named shapes) object {
	op := object{"operationId": r.id, "summary": r.summary, "tags": []string{tag}, "parameters": r.parameters(), "responses": r.responses(named)}
	body := func(required bool, schema object) object {
		return object{"required": required, "content": object{mediaJSON: object{"schema": schema}}}
	}
	isRequired := func(f field) bool { return f.required }
	if in := r.handler.input; in.streams() {
		op["requestBody"] = described(object{"content": fileContent()}, in.body[0].doc)
	} else if len(in.body) > 0 {
		f := in.body[0]
		op["requestBody"] = described(body(isRaw(f.typ) || slices.ContainsFunc(f.members, isRequired), f.schema(f.typ)), f.doc)
	} else if len(in.members) > 0 {
		op["requestBody"] = body(slices.ContainsFunc(in.members, isRequired), structSchema(in.members))
	}
	if r.public {
		op["security"] = []object{}
	}
	return op
}

func fileContent() object {
	return object{mediaFile: object{"schema": object{"type": "string", "format": "binary"}}}
}

func (r *route) parameters() []object {
	list := []object{}
	if strings.HasPrefix(r.path, onBoard) {
		list = append(list, reference("parameters", "board"), reference("parameters", headerIncarnation), reference("parameters", headerAgent))
	}
	if r.method != http.MethodGet {
		list = append(list, reference("parameters", headerIdempotencyKey), reference("parameters", headerCallID), reference("parameters", headerItem))
	}
	if strings.Contains(r.answer, "Grant") || strings.Contains(r.answer, "NextClaim") {
		list = append(list, reference("parameters", headerLeanGrants))
	}
	if strings.Contains(r.answer, "Grant") || slices.Contains([]string{"completeClaim", "runTxn", "getQueue"}, r.id) {
		list = append(list, reference("parameters", inprocess.AttachmentsHeader))
	}
	if slices.Contains([]string{"postItems", "getQueue", "listResults", "getResult", "setKey", "appendItem", "runTxn"}, r.id) {
		list = append(list, reference("parameters", headerJob))
	}
	if r.posts {
		list = append(list, reference("parameters", headerTraceParent), reference("parameters", headerTraceState))
	}
	add := func(in string, fields []field) {
		for _, f := range fields {
			isBoard := in == "path" && f.name == "board" // the list already has a reference to it
			if !isBoard {
				list = append(list, parameter(in, f.name, f.required || in == "path", f.schema(f.typ), f.doc))
			}
		}
	}
	add("path", r.handler.input.path)
	add("query", r.handler.input.query)
	add("header", r.handler.input.header)
	if !r.public {
		list = append(list, reference("parameters", inprocess.KnownMembersHeader))
	}
	return list
}

func (r *route) responses(named shapes) object {
	content := object{mediaJSON: object{"schema": named.schema(r.answer)}}
	for _, media := range r.media {
		content[media] = object{}
	}
	headers := object{}
	for name, sent := range map[string]bool{
		inprocess.MembersHeader: !r.public,

		headerRev:         strings.HasPrefix(r.path, onBoard),
		headerIncarnation: strings.HasPrefix(r.path, onBoard),
		headerReplayed:    r.method != http.MethodGet,
		headerForgetLane:  r.method != http.MethodGet,
		headerStale:       indexOf(r.handler.input.query, "stale") >= 0,
		"ETag":            indexOf(r.handler.input.header, "If-None-Match") >= 0,
	} {
		if sent {
			headers[name] = reference("headers", name)
		}
	}
	responses := object{
		"200": object{"description": "The request succeeded.", "content": content, "headers": headers},
		"4XX": reference("responses", "Problem"),
		"5XX": reference("responses", "Problem"),
	}
	// A route with no shape for its answer sends a file instead of JSON.
	sendsFile := r.answer == ""
	if sendsFile || r.id == "getKey" {
		headers[headerMark] = object{"schema": typeSchema("string"), "description": "Set if the version is outdated or invalidated, or may rest on one that is invalidated."}
	}
	if sendsFile {
		headers["ETag"] = object{"schema": typeSchema("string"), "description": "The SHA-256 of the whole file, in quotes."}
		headers[headerRef] = object{"schema": typeSchema("string"), "description": "The version that has the file, as KEY@VERSION."}
		responses["200"] = object{"description": "The file.", "content": fileContent(), "headers": headers}
		responses["206"] = object{"description": "The bytes that Content-Range names.", "content": fileContent(), "headers": headers}
	}
	if r.accepted != "" {
		responses["202"] = object{"description": "The request was accepted, and its result comes later.",
			"content": object{mediaJSON: object{"schema": named.schema(r.accepted)}}, "headers": headers}
	}
	if r.cached {
		responses["304"] = object{"description": "The version is the one that If-None-Match names."}
	}
	return responses
}

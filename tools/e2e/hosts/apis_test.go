//go:build hosts

package hosts

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
)

type object = map[string]any

// turn is what the model says: a call of a tool, or without one its last words.
type turn struct {
	id, tool string
	input    object
}

const lastWords = "I have finished."

// api streams a turn in the form that one host expects.
type api func(w io.Writer, t turn)

func apiAt(path string) api {
	switch {
	case path == "/v1/messages":
		return anthropicMessages
	case path == "/v1/responses":
		return openAIResponses
	case path == "/v1/chat/completions":
		return openAIChat
	case strings.HasSuffix(path, ":streamGenerateContent"):
		return geminiContent
	}
	return nil
}

func asJSON(value any) string {
	data, err := json.Marshal(value)
	if err != nil {
		panic(err)
	}
	return string(data)
}

// stream ignores errors, because a test may stop a host at any moment.
func stream(w io.Writer, events ...object) {
	for _, event := range events {
		if name, ok := event["type"]; ok {
			_, _ = fmt.Fprintf(w, "event: %s\n", name)
		}
		_, _ = fmt.Fprintf(w, "data: %s\n\n", asJSON(event))
	}
}

func anthropicMessages(w io.Writer, t turn) {
	block, delta, stop := object{"type": "text", "text": ""}, object{"type": "text_delta", "text": lastWords}, "end_turn"
	if t.tool != "" {
		block = object{"type": "tool_use", "id": t.id, "name": t.tool, "input": object{}}
		delta, stop = object{"type": "input_json_delta", "partial_json": asJSON(t.input)}, "tool_use"
	}
	usage := object{"input_tokens": 1, "output_tokens": 1}
	stream(w,
		object{"type": "message_start", "message": object{"id": "msg_" + strings.TrimPrefix(t.id, "call_"), "type": "message",
			"role": "assistant", "model": "scripted", "content": []any{}, "usage": usage}},
		object{"type": "content_block_start", "index": 0, "content_block": block},
		object{"type": "content_block_delta", "index": 0, "delta": delta},
		object{"type": "content_block_stop", "index": 0},
		object{"type": "message_delta", "delta": object{"stop_reason": stop}, "usage": usage},
		object{"type": "message_stop"})
}

// openAIResponses calls each tool from JavaScript, as Codex's default model does.
func openAIResponses(w io.Writer, t turn) {
	item := object{"type": "message", "role": "assistant", "content": []object{{"type": "output_text", "text": lastWords}}}
	if t.tool != "" {
		item = object{"type": "custom_tool_call", "call_id": t.id, "name": "exec", "input": fmt.Sprintf(
			"// @exec: {\"yield_time_ms\": 120000}\nconst r = await tools.%s(%s); text(r.content?.[0].text ?? r.output)", t.tool, asJSON(t.input))}
	}
	response := object{"id": "response", "usage": object{"input_tokens": 1, "output_tokens": 1, "total_tokens": 2}}
	stream(w, object{"type": "response.created", "response": response}, object{"type": "response.output_item.done", "item": item},
		object{"type": "response.completed", "response": response})
}

func openAIChat(w io.Writer, t turn) {
	delta, stop := object{"role": "assistant", "content": lastWords}, "stop"
	if t.tool != "" {
		call := object{"index": 0, "id": t.id, "type": "function", "function": object{"name": t.tool, "arguments": asJSON(t.input)}}
		delta, stop = object{"role": "assistant", "tool_calls": []object{call}}, "tool_calls"
	}
	stream(w, object{"choices": []object{{"index": 0, "delta": delta}}},
		object{"choices": []object{{"index": 0, "delta": object{}, "finish_reason": stop}}})
	_, _ = io.WriteString(w, "data: [DONE]\n\n")
}

func geminiContent(w io.Writer, t turn) {
	part := object{"text": lastWords}
	if t.tool != "" {
		part = object{"functionCall": object{"id": t.id, "name": t.tool, "args": t.input}}
	}
	stream(w, object{"candidates": []object{{"content": object{"role": "model", "parts": []object{part}}, "finishReason": "STOP"}}})
}

// request has the parts of all four APIs that a script needs. A host sends the whole conversation each time.
type request struct {
	Messages, Input, Contents []json.RawMessage
	Tools                     json.RawMessage
}

func (r request) conversation() []json.RawMessage {
	return append(append(r.Messages, r.Input...), r.Contents...)
}

// textAfter returns all that the host added after the model's call: the tool's answer, and the words of hooks.
// Without an id it returns the prompt, among the host's own instructions.
func (r request) textAfter(id string) string {
	var texts []string
	found := id == ""
	for _, item := range r.conversation() {
		var value any
		if found && json.Unmarshal(item, &value) == nil {
			texts = appendTexts(texts, value)
		}
		found = found || strings.Contains(string(item), id)
	}
	return strings.Join(texts, "\n")
}

func appendTexts(texts []string, value any) []string {
	switch value := value.(type) {
	case string:
		return append(texts, value)
	case []any:
		for _, element := range value {
			texts = appendTexts(texts, element)
		}
	case object:
		for _, field := range []string{"text", "content", "output", "parts", "functionResponse", "response", "error"} {
			texts = appendTexts(texts, value[field])
		}
	}
	return texts
}

package boardpb

import "strings"

// Word is the name of the event on the command line and in JSON.
func (e TriggerEvent) Word() string {
	return strings.ToLower(strings.TrimPrefix(max(e, TriggerEvent_TRIGGER_EVENT_WRITE).String(), "TRIGGER_EVENT_"))
}

package board

import (
	"strconv"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"raftboard/fsm/filelist"
	boardpb "raftboard/fsm/pb"
)

const placeholder = "-"

// replaceTexts puts placeholders in place of the texts, values and files that a user has given in an operation. It leaves the
// keys and the numbers, and a well-formed operation stays so. It returns the files that it has replaced.
func replaceTexts(m protoreflect.Message) (files []*boardpb.Attachment) {
	switch o := m.Interface().(type) {
	case *boardpb.Post:
		o.Kind, o.Content, o.Sidecar = boardpb.MessageKind_MESSAGE_KIND_CHAT, placeholder, nil
	case *boardpb.PhaseWrite:
		o.Patch, o.DeleteKeys = []byte("{}"), nil
	case *boardpb.WaitFor:
		o.Name = placeholder
	case *boardpb.StoreSteps:
		for i, step := range o.Steps {
			o.Steps[i] = &boardpb.StepValue{Name: strconv.Itoa(i), Value: step.GetValue()}
		}
	}
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		switch {
		case f.IsList() && f.Message() != nil:
			files = append(files, replaceInList(v.List())...)
		case f.IsList(), f.IsMap():
		case f.Message() != nil:
			files = append(files, replaceTexts(v.Message())...)
		case f.Kind() == protoreflect.StringKind && isText(f.Name()) && v.String() != "":
			m.Set(f, protoreflect.ValueOfString(placeholder))
		case f.Kind() == protoreflect.BytesKind && isValue(f.Name()) && len(v.Bytes()) > 0:
			m.Set(f, protoreflect.ValueOfBytes([]byte("{}")))
		}
		return true
	})
	return files
}

func replaceInList(list protoreflect.List) (files []*boardpb.Attachment) {
	hasFiles := false
	for i := range list.Len() {
		if file, isFile := list.Get(i).Message().Interface().(*boardpb.Attachment); isFile {
			files, hasFiles = append(files, file), true
		} else {
			files = append(files, replaceTexts(list.Get(i).Message())...)
		}
	}
	if hasFiles { // one stays, because a write with files may be refused for having any
		file := &boardpb.Attachment{Name: placeholder, Sha256: strings.Repeat("0", filelist.HashDigits)}
		list.Truncate(0)
		list.Append(protoreflect.ValueOfMessage(file.ProtoReflect()))
	}
	return files
}

func isText(field protoreflect.Name) bool {
	switch field {
	case "reason", "note", "source", "summary", "label", "text", "old_str", "new_str", "insert_text", "step", "repeated", "failed_wait":
		return true
	}
	return false
}

// isValue tells the fields that hold a JSON document.
func isValue(field protoreflect.Name) bool {
	switch field {
	case "value", "result", "note", "data", "from", "to":
		return true
	}
	return false
}

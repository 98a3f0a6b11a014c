package jsonform

import (
	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// Attachment is one file that is attached to a version of a key. It leaves out the ticket, the proof of an upload, which only the
// answer to that upload shows.
func Attachment(a *boardpb.Attachment) Object {
	o := Obj("name", a.GetName(), "size", a.GetSize(), "sha256", a.GetSha256())
	o.AddSet("executable", a.GetExecutable())
	return o
}

// attachments lists the files of a version.
func attachments(files []*boardpb.Attachment) []Object { return Each(files, Attachment) }

// addAttachments adds the list of files, unless it is empty. AddSet would do the same, but would allocate even for a record
// without files.
func addAttachments(o *Object, name string, files []*boardpb.Attachment) {
	if len(files) > 0 {
		o.Add(name, attachments(files))
	}
}

// AttachmentsRow is a version with its files.
func AttachmentsRow(row *wirepb.AttachmentsRow) Object {
	o := Obj("ref", row.GetRef())
	o.AddSet("prerequisite", row.GetPrerequisite())
	o.Add("attachments", attachments(row.GetAttachments()))
	o.AddSet("withheld", row.GetWithheld())
	AddMark(&o, row.GetMark())
	return o
}

func attachmentStore(s *wirepb.AttachmentStoreState) Object {
	if s == nil {
		return nil
	}
	o := Obj("location", s.Location, "configured", s.Configured, "files", s.Files, "bytes", s.Bytes)
	o.AddSet("problem", s.Problem)
	o.AddSet("detail", s.Detail)
	o.AddSet("identity", s.Identity)
	return o
}

// Uploads is the JSON in which a request lists the files that its write attaches.
type Uploads []struct {
	Name   string `json:"name" required:"true" doc:"A relative path. It may differ from the name in the upload."`
	Size   uint64 `json:"size" required:"true"`
	SHA256 string `json:"sha256" required:"true"`
	Ticket string `json:"ticket" doc:"From the answer to the upload, as proof that you have the content."`

	Executable bool `json:"executable" doc:"A download sets the executable bit. Give it only if the answer to the upload has takes_executable."`
}

// Messages converts the files to the protobuf messages that a command carries.
func (u Uploads) Messages() (files []*boardpb.Attachment) {
	for _, f := range u {
		files = append(files, &boardpb.Attachment{Name: f.Name, Size: f.Size, Sha256: f.SHA256, Ticket: f.Ticket, Executable: f.Executable})
	}
	return files
}

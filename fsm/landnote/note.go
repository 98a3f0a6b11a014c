package landnote

// The stages of an attempt.
const (
	Working   = "working"
	Waiting   = "waiting" // in line to land
	Checking  = "checking"
	HeldUp    = "held_up" // by something that is not the item's fault
	Landed    = "landed"
	Unchanged = "unchanged"
	Saved     = "saved"
	Abandoned = "abandoned" // no worker writes it: the attempt ended in one of the first three stages
	Dropped   = "dropped"   // no worker writes it: see Note.Dropped
)

// Note is what a worker says of one attempt. To land is to get the attempt's commit onto the target branch.
// Whoever reads a Note must treat every field as untrusted text.
type Note struct {
	Branch       string   `json:"branch"`
	Stage        string   `json:"stage"`
	Commit       string   `json:"commit,omitempty"` // the commit that landed, or that Ref has
	Files        []string `json:"files,omitempty"`  // the first few
	FilesChanged uint32   `json:"files_changed,omitempty"`
	Ref          string   `json:"ref,omitempty"`     // where the work is saved, or will be if it does not land
	OnlyOn       string   `json:"only_on,omitempty"` // the host that has Ref, if the remote does not
	Problem      string   `json:"problem,omitempty"`
	Ignored      []string `json:"ignored,omitempty"` // new files that Git ignores, in brief

	// Dropped says that the branch lacked the landed commit when landing was last resumed, as after a force push.
	Dropped bool `json:"dropped,omitempty"`

	// With parallel checks, the items that are to land after this one build on the commit Proposed, or go ahead of this item
	// if Aside is set. Until one of the two is set, they wait.
	Proposed string `json:"proposed,omitempty"`
	Aside    bool   `json:"aside,omitempty"`

	From *Work `json:"from,omitempty"` // what this attempt started from
	Next *Work `json:"next,omitempty"` // what the next attempt starts from, if that is not From
}

// Work is saved work that a later attempt goes on with.
type Work struct {
	Ref    string `json:"ref"`
	Commit string `json:"commit"`
	// FinishedFor is set if the work only has to land. It is a hash of the task that the command was given.
	FinishedFor string `json:"finished_for,omitempty"`
	Postponed   int    `json:"postponed,omitempty"` // how often it has been put off
	Attached    string `json:"attached,omitempty"`  // a hash of its attachments, which wait in the item's offer (its provisional result)

	Form      string   `json:"form,omitempty"`       // set if the work is finished, but is no plain commit
	Ignored   []string `json:"ignored,omitempty"`    // Note.Ignored of finished work
	Deaths    int      `json:"deaths,omitempty"`     // how many workers have died while they held the work and ran no command
	Unpushed  bool     `json:"unpushed,omitempty"`   // only its worker's clone has it
	Refused   bool     `json:"refused,omitempty"`    // a commit hook refused the work, but also refuses a commit without it
	Unusable  int      `json:"unusable,omitempty"`   // how many attempts in a row could not use it
	LostRaces int      `json:"lost_races,omitempty"` // conflicts with other items
	TakesTurn bool     `json:"takes_turn,omitempty"` // the attempt first reserves the files of the work
}

// The values of Work.Form. The form is appended to the hash in Work.FinishedFor. So a worker that does not know about forms finds
// a hash that does not match, and never lands such work as if it were a plain commit.
const (
	Merge       = "merge"
	Uncommitted = "uncommitted" // it still needs its message, and has to pass the commit hooks
)

// MaxIgnored is how many ignored files or directories a note names.
const MaxIgnored = 8

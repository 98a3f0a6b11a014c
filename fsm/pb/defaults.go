package boardpb

// MaxLevel is the highest feature level that this build supports.
const MaxLevel = 7

// A zero in BoardSettings stands for one of these defaults. Clients need them to show the limits of a board.
const (
	DefaultValueBytes      = 64 << 10
	DefaultBoardBytes      = 64 << 20
	DefaultHistoryVersions = 100
	DefaultChanges         = 100_000
	DefaultNotes           = 20_000
	DefaultChangeAgeMs     = 7 * 86_400_000
	DefaultTombstones      = 100_000
	DefaultAudit           = 100_000
	DefaultConflictNames   = 8
	DefaultLeaseStates     = 100
	DefaultFiles           = 100
	DefaultFileBytes       = 16_000
	DefaultFileLines       = 1000
	DefaultFilesBytes      = 400_000
	DefaultFileWrites      = 60
	DefaultFileWindowMs    = 60_000
	DefaultFileWaitMs      = 600_000
)

// These end work that would otherwise go on for ever (feature level 7).
const (
	DefaultRounds   = 8 // how often jobs may send one result back, on a board that does not set max_rounds
	DefaultFailures = 3 // of a posted item, if neither its claim nor its namespace sets a limit
)

// NoAttemptLimit is the max_attempts of a claim that wants no limit, because 0 asks for the default.
const NoAttemptLimit = 1<<32 - 1

// SurfaceNames returns the surfaces (groups of features) that a board's settings can turn off, with the name that the settings
// use for each.
func SurfaceNames() map[Surface]string {
	return map[Surface]string{
		Surface_SURFACE_KV: "keys", Surface_SURFACE_LEASE: "leases", Surface_SURFACE_PHASE: "phases",
		Surface_SURFACE_TRANSCRIPT: "transcript", Surface_SURFACE_FILE: "files",
	}
}

// The limits of attachments on a board that sets none.
const (
	DefaultAttachmentBytes      = 5 << 30  // of one file
	DefaultItemAttachmentBytes  = 20 << 30 // of the files of one version
	DefaultBoardAttachmentBytes = 1 << 40  // of the different files of a board
)

package state

import boardpb "raftboard/fsm/pb"

// Numbers that change a result are constants here or settings in the log (DESIGN 10);
// limits of admission are flags at the edge (transport.Limits). Every node must use
// the same ones: to change one is to change the feature level.
const (
	Format = 1 // of batches and snapshots

	MaxKeySegments         = 8
	MaxSegmentBytes        = 64
	MaxKeyBytes            = 256
	MaxDepth               = 64                        // of a JSON value
	DefaultValueBytes      = boardpb.DefaultValueBytes // bytes of a value, a setting
	MaxValueBytes          = 1 << 20
	DefaultBoardBytes      = boardpb.DefaultBoardBytes // bytes of live state of a board, a setting
	MaxBoardBytes          = 1 << 30
	DefaultHistoryVersions = boardpb.DefaultHistoryVersions // versions kept of a set-like key, a setting
	MaxHistoryVersions     = 10_000
	MaxText                = 512 // bytes of a source, a reason, a purpose
	MaxSummary             = 200 // characters of a summary
	MaxOpaque              = 128 // bytes of a call id, a label
	MaxNonce               = 128
	MaxIdemKey             = 64
	MaxPrincipal           = 48
	MaxTxn                 = 64       // guards, and operations
	MaxCites               = 64       // refs of one write
	MaxReceipts            = 1024     // of one command
	MaxMessageBytes        = 64 << 10 // of what a message says
	MaxDigestChars         = 4000
	MaxTraces              = 16   // deliberation lines of one message that count
	MaxTraceCites          = 64   // messages that one such line cites
	MaxMentions            = 50   // names that one message notifies
	ArchivePerStep         = 256  // messages that one step of archiving looks at
	MaxSidecar             = 64   // traces, mentions and parts that are given with a message, of each
	MaxReaders             = 32   // of one record
	MaxReadPairs           = 4096 // of reader and author, counted one by one
	MaxNamespaces          = 128
	MaxBoards              = 10_000
	MaxNodeText            = 512 // bytes of an id, a name, an address, a version of a node
	MaxNodes               = 64  // live and removed ones that are remembered
	MaxCredentials         = 4096

	InFlight             = 256 // seqs of one loop above its floor
	MaxLeases            = 1024
	MaxLoops             = 100_000 // of a board, with those ended within the hour
	MaxPrevious          = 8
	MaxWaits             = 16   // claims of one loop that wait
	MaxBoardWaits        = 1024 // and of a board
	MaxWaitMs            = 600_000
	GrantsPerCommit      = 64 // to claims that waited
	MaxPartialRefs       = 16
	MaxUntold            = 64
	DefaultConflictNames = boardpb.DefaultConflictNames // principals whose conflicts on a key are counted, a setting
	MaxConflictNames     = 64

	DefaultPriority  = 5
	LastPriority     = 9
	MaxDelayMs       = 366 * 86_400_000
	MaxEnqueue       = 256           // items of one Enqueue
	MaxEnqueueNeeds  = 4096          // needs of those items together
	MaxNeeds         = 1024          // of one item
	MaxDependents    = 100_000       // unfinished items that need one item: claims wait while its completion unblocks them
	MaxBacklogs      = 64            // lists whose progress a board remembers
	MaxOpenLists     = 256           // it remembers more only while they keep queues open
	BacklogKeptMs    = 3_600_000     // how long it remembers a complete one
	BacklogIdleMs    = 86_400_000    // how long a purge spares what an unfinished one is going to need
	PurgeScan        = 4096          // keys that one step of a purge looks at
	PurgePerStep     = 256           // keys that it removes, plus the results of its last item
	MaxAfterPatterns = 16            // of one item; with its keys they count as its needs do
	MaxRules         = 256           // queue rules of a board
	MaxRate          = 1_000_000_000 // grants in one window
	MaxSelectedKeys  = 1024          // that one steering command names
	SteerScan        = 4096          // items that one of its steps looks at
	SteerPerStep     = 128           // and changes
	SteerStepBytes   = 256 << 10     // of the values that one step of an edit stores
	ExpiredPerStep   = 64            // done items that keep_done removes in one commit

	triggeredNameBytes = 32 // that a trigger's prefix leaves for the number of an item

	MaxLockPaths     = 256      // of one request
	MaxLockPathBytes = 1024     // of one path
	MaxLockWaitBytes = 32 << 10 // of all paths of a request that may wait
	DefaultLockMs    = 60_000
	LocksNamed       = 16   // that a refusal lists
	DeadlockScan     = 8192 // paths and locks that the search for a deadlock looks at
	MaxNewsPositions = 1024 // names whose position in the news a board remembers

	IdemPerPrincipal = 10_000
	IdemPerBoard     = 100_000
	IdemKeptMs       = 3_600_000
	EndedKeptMs      = 3_600_000

	DefaultLoopTTLMs = 30_000
	MaxLoopTTLMs     = 86_400_000
	DefaultLeaseMs   = 300_000
	MaxLeaseMs       = 86_400_000
	DefaultGraceMs   = 10_000
	MaxGraceMs       = 60_000 // more would not count: elections delay one expiry by this at most
	GraceCapMs       = 60_000

	MaxPartBytes    = 512 << 10 // of one part of a restore
	MaxRestoreBytes = 2 << 30   // of all of them
	RestoreIdleMs   = 900_000   // then what was brought is given up

	SmallBoardBytes      = 128 << 10 // up to here a restore, a fork or a change of namespaces takes one entry
	CompactPerStep       = 512       // versions and states that one entry of a compaction drops
	CompactEventsPerStep = 16_384    // and events of each log
	PauseGraceMs         = 3000      // for renewals after a board was paused

	ExpiriesPerEntry   = 256
	ClaimScan          = 1024
	NotesPerSecond     = 10
	MaxPhaseBytes      = 1 << 20                    // of the data of a phase; one write brings as much as a value may have
	PhaseVersions      = 100                        // of a phase's data that are kept, for three-way merges
	MaxPhases          = 1024                       // of a board
	MaxExecutions      = 1024                       // of a board that are remembered
	MaxPhaseList       = 64                         // phases of one define; dependencies, expected keys, inputs of one phase
	MaxPhaseDeletes    = 256                        // keys that one write deletes
	DefaultPhaseMs     = 1_800_000                  // lock of a phase
	LeaseBytes         = 256                        // counted for a lease record
	DefaultLeaseStates = boardpb.DefaultLeaseStates // of a lease record that are kept, with the one that is now; a setting
	MaxLeaseStates     = 10_000
	ResultsReserve     = 8       // results of finished items may fill this fraction above the cap
	MaxTxnValues       = 1 << 20 // bytes of values in the answer to a txn
	MaxBatchValues     = 1 << 20 // bytes of items in the answer to a work batch, from which its claims grant no more
	CompactPerWrite    = 1024    // old versions one write may push out of a full board

	DefaultChanges     = boardpb.DefaultChanges // changes kept in a feed, a setting
	DefaultNotes       = boardpb.DefaultNotes   // notes, a setting
	DefaultChangeAgeMs = boardpb.DefaultChangeAgeMs
	MaxChanges         = 10_000_000
	MaxNotes           = 1_000_000
	MaxChangeAgeMs     = 10 * 365 * 86_400_000
	MaxEvents          = 30_720_000                // that all boards which are set to keep more than the default keep together
	DefaultTombstones  = boardpb.DefaultTombstones // a setting
	MaxTombstones      = 1_000_000
	DefaultAudit       = boardpb.DefaultAudit // records of the audit of phases, a setting
	MaxAudit           = 1_000_000
	MaxAuditKeys       = 1 << 10 // bytes of keys in one of them
	MaxLeaderships     = 100
	DigestsKept        = 1024

	MaxPathDepth        = 8                    // components below the root of shared files
	DefaultFiles        = boardpb.DefaultFiles // of a board, a setting as all that follow
	MaxFiles            = 1000
	DefaultFileBytes    = boardpb.DefaultFileBytes // of one
	MaxFileBytes        = 1 << 18                  // so that old and new text fit into one request, and a view into one answer
	DefaultFileLines    = boardpb.DefaultFileLines // of one
	MaxFileLines        = 100_000
	DefaultFilesBytes   = boardpb.DefaultFilesBytes // of all
	MaxFilesBytes       = 64 << 20
	DefaultFileWrites   = boardpb.DefaultFileWrites // of one member within the window
	MaxFileWrites       = 1000
	DefaultFileWindowMs = boardpb.DefaultFileWindowMs
	MaxFileWindowMs     = 3_600_000
	DefaultFileWaitMs   = boardpb.DefaultFileWaitMs // for news of files and members
	MaxFileWaitMs       = 3_600_000
	MaxDeletedFiles     = 1000    // that are remembered
	MaxFileChanges      = 10_000  // steps of the files' history
	FileHistoryPart     = 8       // it takes this fraction of a board at most
	MaxMembers          = 1024    // of a board, that work with its files
	MaxWatched          = 16      // paths and patterns that one wait names
	MaxBoardWatched     = 1024    // patterns of all waits of a board: every commit is compared with them
	MaxChangesSeen      = 4096    // changes that a wait may begin behind, times its patterns: they are compared where it is applied
	MaxChangesSearched  = 1 << 17 // the same from feature level 3 on, for the patterns whose records changed
	MaxRecordsSeen      = 1 << 16 // records under one pattern that are looked at to rule that out
	ListedFiles         = 10      // ids, or lines, that one answer names

	fileOverhead    = 512 // bytes counted for a file, or a step of its history, beside its text
	entryOverhead   = 128 // bytes counted for a version beside its texts
	leaseOverhead   = LeaseBytes
	phaseOverhead   = 512 // bytes counted for a phase beside its data
	messageOverhead = 320 // bytes counted for a message beside its texts, with its places
	traceOverhead   = 64  // bytes counted for a trace or a mention beside its texts
	needOverhead    = 64  // bytes counted for one need of an item beside its key
	pastOverhead    = 128 // bytes counted for an earlier state of a lease, which shares its texts
)

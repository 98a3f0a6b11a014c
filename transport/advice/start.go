package advice

import (
	"path"
	"slices"
	"strings"
	"time"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/hint"
	wirepb "raftboard/transport/pb"
)

// WorkerLease is how long the items of a killed worker stay held. A worker renews its leases, so they need not last as long as a job,
// which a namespace's default must allow for. It outlasts several elections.
const WorkerLease = 30 * time.Second

// Start answers a worker's start, as far as the board's settings decide it. settings is nil if the board does not exist yet.
// It does not check the pattern, because the first claim explains a bad one better.
func (w Worker) Start(settings *boardpb.BoardSettings) *wirepb.AdviceAnswer {
	start := &wirepb.StartAdvice{Pattern: w.meantPattern(settings)}
	reached := namespaces(start.Pattern, settings)
	switch {
	case w.MaxAttempts == nil:
		start.MaxAttempts = AttemptLimit(start.Pattern, settings)
	case *w.MaxAttempts == 0 && w.RetryForMs == 0: // with retry_for_ms, an item without a limit would never be parked
		start.MaxAttempts = boardpb.NoAttemptLimit
	default:
		start.MaxAttempts = *w.MaxAttempts
	}
	// A claim has one lease time for all its namespaces, so it must name none if one of them has its own.
	hasLeaseTime := slices.ContainsFunc(reached, func(ns *boardpb.Namespace) bool { return ns.LeaseMs > 0 })
	// In Python, native code that holds the interpreter's lock can hold up the renewals for minutes.
	if !hasLeaseTime && w.Language != wirepb.AdviceQuery_LANGUAGE_PYTHON {
		start.TtlMs = WorkerLease.Milliseconds()
	}
	answer := &wirepb.AdviceAnswer{Start: start}
	for _, ns := range reached {
		if notice := w.cutsRetriesShort(ns); notice != nil {
			answer.Notices = append(answer.Notices, notice)
		}
	}
	return answer
}

// meantPattern turns "emails/" into "emails/**". In Python, "emails" is the name of that queue too, unless it is itself a key to claim.
func (w Worker) meantPattern(settings *boardpb.BoardSettings) string {
	switch {
	case strings.HasSuffix(w.Pattern, "/"):
		return w.Pattern + "**"
	case w.Language == wirepb.AdviceQuery_LANGUAGE_PYTHON && IsBareName(w.Pattern) && len(namespaces(w.Pattern, settings)) == 0:
		return w.Pattern + "/**"
	}
	return w.Pattern
}

// IsBareName tells whether a pattern is one key of one segment, and so looks like the name of a queue.
func IsBareName(pattern string) bool { return pattern != "" && !strings.ContainsAny(pattern, "/*:") }

// cutsRetriesShort returns a notice if a namespace's limit would park an item before its pauses add up to retry_for_ms, or else nil.
func (w Worker) cutsRetriesShort(ns *boardpb.Namespace) *wirepb.Notice {
	retryFor := min(millis(w.RetryForMs), 24*time.Hour) // the board takes no more, and it bounds the loop below
	var paused time.Duration
	for attempt := uint32(1); attempt < ns.MaxAttempts && paused < retryFor; attempt++ {
		paused += Pause(attempt)
	}
	if ns.MaxAttempts == 0 || paused >= retryFor {
		return nil
	}
	return w.Notice("retry_for "+ns.Pattern, Rarely, hint.New("the namespace $namespace has max_attempts $limit, which parks a failing "+
		"item after $paused of pauses, and so cuts $option short; to retry for the whole time, set it to 0: {board-set $setting}",
		ns.Pattern, ns.MaxAttempts, paused, w.Options().RetryFor, ns.Pattern+":max_attempts=0"))
}

// AttemptLimit is the limit of a worker that names none. It is never below the limit of a namespace that its key or pattern reaches,
// so that the board's own limit decides wherever there is one.
func AttemptLimit(pattern string, settings *boardpb.BoardSettings) uint32 {
	limit := uint32(boardpb.DefaultFailures)
	for _, ns := range namespaces(pattern, settings) {
		limit = max(limit, ns.MaxAttempts)
	}
	return limit
}

// namespaces lists the namespaces of items that a key or pattern reaches.
func namespaces(pattern string, settings *boardpb.BoardSettings) (reached []*boardpb.Namespace) {
	for _, ns := range settings.GetNamespaces() {
		if ns.Mode == boardpb.Mode_MODE_LEASED && overlap(strings.Split(pattern, "/"), strings.Split(ns.Pattern, "/")) {
			reached = append(reached, ns)
		}
	}
	return reached
}

// overlap tells whether a key can match both patterns, which are given as their segments.
func overlap(a, b []string) bool {
	for i := range min(len(a), len(b)) {
		if a[i] == "**" || b[i] == "**" {
			return true
		}
		if !segmentsOverlap(a[i], b[i]) {
			return false
		}
	}
	return len(a) == len(b)
}

func segmentsOverlap(a, b string) bool {
	if !strings.Contains(a, "*") {
		a, b = b, a
	}
	if !strings.Contains(b, "*") {
		matches, _ := path.Match(a, b) // the board refuses a malformed pattern
		return matches
	}
	// Both have a star, which can stand for whatever the other has between its ends. So only the ends must agree.
	aParts, bParts := strings.Split(a, "*"), strings.Split(b, "*")
	aEnd, bEnd := aParts[len(aParts)-1], bParts[len(bParts)-1]
	startsAgree := strings.HasPrefix(aParts[0], bParts[0]) || strings.HasPrefix(bParts[0], aParts[0])
	endsAgree := strings.HasSuffix(aEnd, bEnd) || strings.HasSuffix(bEnd, aEnd)
	return startsAgree && endsAgree
}

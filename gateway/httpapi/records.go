package httpapi

// recordShapes describes the objects of package jsonform that several groups of routes answer with.
// shape.go explains the notation.
func recordShapes() shapes {
	return shapes{
		"Result": `outcome? code? key? version?:int generation?:int ttl_ms?:int rev?:int loop? loop_ttl_ms?:int replayed?:bool header_note?
			renewed?:bool late?:bool attempts?:int file?:FileAnswer path? text? value?:any value_gone?:bool author? author_time?:time
			your_version?:int your_generation?:int holder? holder_loop? expires_in_ms?:int in_the_way?:[string] reason? result_ref?
			previous?:[Previous] posted_version?:int needs?:[Need] your_lease?:Ended counts?:Counts next?:int ended?:[Ended]
			merged?:bool theirs?:[string] overlap?:[string] missing?:[string] message? hint? field? offset?:int got?:int limit?:int
			largest_board? largest_board_bytes?:int
			oldest_rev?:int incarnation? namespace? retry_after_ms?:int failed_guard?:int failed_op?:int proposed? duplicate_of? warning?
			has_attachments?:bool depth?:int retried?:Retried traceparent? tracestate? time_limit_in_ms?:int finish_only?:bool rule? open?:bool cancelled?:bool locks?:[PathLock] offered?:bool results?:[Result]
			...Mark ...InputNotes`,
		"Problem":  "type? title status:int detail? next_step? ...Result text? ref? add_namespace?:Namespace erased?:Erased scrub?:Scrub " + steeredCounts,
		"Previous": "owner generation:int ended_by loop? reason? reason_line? partial_refs?:[string] input_ref? outdated_refs?:[string] forgotten?:bool partial_omitted?:int ended_at?:time",
		"Need":     "key result_ref? purged?:bool",
		"Ended":    "key generation:int cause time path?",
		"PathLock": `path holder loop generation?:int item? since?:time expires_in_ms?:int ttl_ms?:int waiting?:bool renewed?:bool
			ended?:bool`,
		"Counts":  "pattern? entries:int ready:int held:int delayed:int parked:int done:int blocked:int cancelled?:int assigned?:int",
		"Retried": "by note? result_ref? input_ref? worker?",
		"Rounds":  "count:int reviewer since:time",
		"FileAnswer": `path? deleted?:bool changed?:[string] more?:bool from_line?:int lines?:int text? notice? instructions?
			files?:[FileRow] unseen?:int unseen_ids?:[string] gone?:[string]`,
		"FileRow":  "id path version:int author",
		"LeaseRef": "key generation:int",
		"Entry": `key version:int rev:int deleted?:bool erased?:bool value?:any bytes:int author acting_for? loop? time:time t_ms:int source?
			summary? cites?:[string] generation?:int execution? late?:bool for_claim?:LeaseRef attachments?:[Attachment]`,
		"Attachment":   "name size:int sha256 executable?:bool",
		"Mark":         "invalidated?:Invalidation rests_on_invalidated?:[string] rests_on_more?:bool rests_on_unknown?:bool outdated?:bool",
		"MarkedRef":    "ref ...Mark",
		"InputNotes":   "input_warnings?:[string] input_marks?:[MarkedRef] more_input_marks?:int input_gaps?:InputGaps deleted_cause?",
		"InputGaps":    "gone?:int perhaps_gone?:int parked?:int invalidated?:int feeders?:int outdated_by? doubtful_source?",
		"Invalidation": "by acting_for? time:time rev:int reason?",
		"Lease": `key state generation:int holder? loop? expires_in_ms?:int expires_at_estimate?:time missed_keepalives?:int
			ttl_ms?:int acquired_at?:time attempts:int max_attempts?:int posted:bool ended_by? ended_at?:time reason? reason_line? result_ref? previous?:[Previous]
			last_failure?:Previous rounds?:Rounds
			standing? standing_reason? moot?:bool incomplete?:bool held_up_by? lacks_input?:bool
			status free_in_ms?:int priority?:int needs?:[string] unmet_needs?:int partial_refs?:[string] partial_omitted?:int
			heartbeat_at?:time for? after?:[string] blocked_by?:[string] held_back? rule? waits_for_room?:bool retried?:Retried time_limit_ms?:int poster?
			path? item? running?:Attempt landing?:Landing has_attachments?:bool retries?:Retries wait? sleeping?:bool question?:bool`,
		"Retries": "failures:int paused_ms:int retry_for_ms:int needs_second_slot?:bool",
		"Landing": "stage branch generation:int since:time commit? files?:[string] files_changed?:int ignored?:[string] problem? ref? only_on? command? sent_back?:bool",
		"Event": `rev:int sub:int time:time t_ms:int kind key? author? acting_for? loop? execution? seq?:int idempotency_key?
			version?:int prior_version?:int generation?:int prior_generation?:int holder? cause? code? reason? to? call_id? label?
			oldest_rev?:int nested?:bool path?`,
	}
}

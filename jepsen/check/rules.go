package check

import "slices"

// Rule is what a code demands, in one line, for who meets it in a finding.
type Rule struct {
	Code  string `json:"code"`
	Wants string `json:"wants"`
}

// Rules lists all codes. The letter is a subject: G the nodes and the run as a whole, D digests,
// R registers and single answers, S repeats, A appended lists, T transactions, L leases, Q
// queued work, F feeds, H reads that are stale or fresh, E shared files that are edited, U what was
// uttered on desks, B members, I authors, K locks on paths, P what triggers post, J the steps of jobs,
// X their waits, Y schedules, Z rework, O the outcomes of the route sync.
func Rules() []Rule {
	return slices.Concat(boardRules(), mediumRules(), lockRules(), triggerRules(), stepRules(), waitRules(), scheduleRules(), reworkRules(),
		syncRules())
}

func boardRules() []Rule {
	return []Rule{
		{"G1", "all nodes apply the same commands, to the same results and states"},
		{"G2", "terms never fall, have one leader each, and no life of a node skips or repeats an entry"},
		{"G3", "what was acknowledged was applied, once"},
		{"G4", "at the end all nodes have one last entry and one state, and show it to every reader"},
		{"G5", "no node panics, leaks or ends without a fault that explains it"},
		{"G6", "calls succeed while a majority is connected, and soon after the heal"},
		{"G7", "the run proves something: every fault has a witness, enough was done, needed states were met, all was recorded"},
		{"G8", "with --network, a connected majority never goes 6 s without a commit after a client has sent a write"},
		{"G9", "with --network, a healthy leader stays: only a fault in the last 15 s explains an election"},
		{"D1", "a node whose state differs stops, and says so"},
		{"D2", "where a leader lacks committed entries, a node stops and names that cause"},
		{"R1", "every key is linearizable, value and version together; text is read back byte for byte"},
		{"R2", "an answer names the rev, version, generation and value that were applied"},
		{"R3", "what was answered as not done had no effect"},
		{"R4", "one write is tried four times at most, and the fourth conflict is reported"},
		{"S1", "one identity takes effect once"},
		{"S2", "every repeat of a command gets the first answer"},
		{"S3", "a counter holds what was acknowledged, and no more than was asked for"},
		{"S5", "a command of a loop that ended or never was is refused"},
		{"S6", "a seq below the floor of its loop, and only such a one, is refused as expired"},
		{"A1", "an acknowledged element is in every read that began later"},
		{"A2", "an element is in a list once"},
		{"A3", "a list holds nothing that was refused or that nobody sent"},
		{"A4", "of two reads of a list one begins with the other, and acknowledged elements keep their order"},
		{"A5", "the elements of one loop are in the order in which it sent them"},
		{"A6", "at the end every node shows the list as it was applied"},
		{"T1", "a transaction is done as a whole or not at all"},
		{"T2", "one order of all transactions, in real time, explains every read"},
		{"L1", "the generations of a key rise for ever"},
		{"L2", "only the live generation writes, and nothing goes back to an older one"},
		{"L3", "no grant while another's lease lasts, and an expiry is told when it happened, or at most one entry later for every 256 loops and leases"},
		{"L4", "board time never falls"},
		{"L5", "no lease ends before its time, counted from its last renewal"},
		{"L6", "a lease that nobody renews ends"},
		{"L7", "a live holder is not refused, and only a live holder is told ok"},
		{"L8", "two believe to hold a key only where one was paused or not told"},
		{"L9", "who renews loses nothing by an election"},
		{"L10", "timestamps are right whenever all clocks are, however wrong one was before"},
		{"Q1", "an item is completed once, and what was acknowledged stands"},
		{"Q2", "only the live generation completes an item, and nothing outside takes an older one than it has seen"},
		{"Q3", "no posted item and no partial work is lost, and the next claimant is told of it"},
		{"Q4", "an item has one result, and all readers agree on it"},
		{"Q5", "a completion that came too late stores nothing"},
		{"Q6", "all items are done or cancelled within a bound after the heal"},
		{"Q7", "an item is parked after its last attempt, told once, and granted again only when it was unparked or retried"},
		{"Q8", "a claim finds nothing, or goes on waiting, only if no matching item is claimable"},
		{"Q9", "no item is granted before its prerequisites are done and its delay is over"},
		{"Q10", "a claim by pattern gets a matching item, no claimable match is more urgent, and a retried item comes alone on request"},
		{"Q11", "a cancelled item gets no result and no grant, and of a cancel and a completion exactly one wins"},
		{"Q12", "no grant makes more items run than a limit allows, and none is made while a queue is paused"},
		{"Q13", "no window of board time holds more grants than a rate allows, whoever leads"},
		{"Q14", "an assigned item is granted only to its assignee"},
		{"Q15", "a last step is granted only while all that it comes after has ended, and no such queue is open"},
		{"Q16", "an attempt ends when its time limit is over and no earlier, and the feed says so once"},
		{"Q17", "no grant follows a spent budget"},
		{"Q18", "a budget's sum has each reported count and the cost of each stored step exactly once, whoever leads"},
		{"Q19", "under a fair rule, a grant goes to a group with the fewest running items, and such groups alternate"},
		{"F1", "a feed is in order"},
		{"F2", "a feed tells nothing twice"},
		{"F3", "a feed has no gap"},
		{"F4", "a feed begins where it was asked to"},
		{"F5", "bookmarks are true and never fall"},
		{"F6", "the events of one rev come together"},
		{"F7", "a feed tells nothing that was not applied"},
		{"F8", "a start above the head is refused, and no other"},
		{"F9", "what was compacted is said, with the oldest rev that is left"},
		{"F10", "a feed tells everything in time"},
		{"F11", "who is cut off hears why and where to go on"},
		{"F12", "the same rev is told the same by all nodes, also in a snapshot"},
		{"H1", "a default read shows what was acknowledged or shown before it began"},
		{"H2", "a read shows what its rev held, revs of one client never fall, and at_least is kept"},
		{"H3", "without a majority the answer is unavailable, within a bound"},
		{"B1", "what was acknowledged is there on members that joined, too"},
		{"B2", "a removed node disturbs nobody's term"},
		{"B3", "a node that was added soon has what the others had"},
		{"B4", "a dropped id is never taken in again, and a lost disk means another id"},
		{"B5", "step-down and removal work beside a dead or hung follower, and writes pause for less than 2 s"},
		{"I1", "the name on what was done is its caller's: the one it stated, and where credentials are checked that of its own"},
		{"I2", "what claims to be another's, or is malformed, does nothing"},
		{"V1", "text of others reaches a reader only between the tags of its fence, each line with its author"},
		{"V2", "no text ends its fence, imitates another, or steers whoever looks at it"},
		{"V3", "what is shown stays within its budget"},
		{"V4", "what is not shown is counted"},
	}
}

// mediumRules are those of shared files and of the transcript.
func mediumRules() []Rule {
	return []Rule{
		{"E1", "the ids of shared files rise, and each accepted change makes the next version of its file"},
		{"E2", "the accepted writes, in their order, make every text that a view shows"},
		{"E3", "what was appended stands in a file once"},
		{"E4", "what a loop replaces, inserts into, moves or deletes it has seen as it is, and no loop that has is refused"},
		{"E5", "no view is older than what was acknowledged before it began"},
		{"U1", "messages are numbered without a gap, and what one answers stands on its desk before it"},
		{"U2", "an acknowledged message is in every later read that reaches it, and under one number"},
		{"U3", "a read shows all messages of its stretch of a desk, in order"},
		{"U4", "topics stand as the plain messages say"},
		{"U5", "a delta shows what its reader did not yet accept, and no more"},
		{"U6", "no read of a desk is older than what was acknowledged before it began"},
		{"U7", "an acknowledged message reaches each of its inboxes in order, and repeats only until it is marked as read"},
	}
}

// lockRules are those of locks on paths.
func lockRules() []Rule {
	return []Rule{
		{"K1", "two loops never hold overlapping paths"},
		{"K2", "a request gets all of its paths in one commit, or none"},
		{"K3", "a lock's generation is above that of every earlier lock on an overlapping path"},
		{"K4", "a lock for an item ends in the commit that ends the item's lease"},
		{"K5", "a client believes in a lock that has ended, or that overlaps another's, only if it was paused or an operator took its lock or its item"},
		{"K6", "no path is held or awaited at the end"},
	}
}

// triggerRules are those of the items that triggers post.
func triggerRules() []Rule {
	return []Rule{
		{"P1", "a matching write has exactly one item of each trigger, if it was acknowledged or is on the board"},
		{"P2", "a write that was refused, is not on the board or does not match has no item"},
		{"P3", "an item names the ref, key and author of its write, and its poster is who added the trigger"},
		{"P4", "the verifiers' items get results, and each result cites the item's cause"},
		{"P5", "the feed has one post for each item of a trigger, at its rev, and no other"},
	}
}

// stepRules are those of the steps of jobs.
func stepRules() []Rule {
	return []Rule{
		{"J1", "an acknowledged step is stored, and later attempts get its value without running it"},
		{"J2", "only the live holder of an item stores or forgets its steps"},
		{"J3", "a result is made of the steps that its item had when it was completed"},
		{"J4", "a step does not return once it is forgotten, or its item is done"},
	}
}

// waitRules are those of jobs that wait.
func waitRules() []Rule {
	return []Rule{
		{"X1", "no wake-up is lost: a parent can be claimed once its items have ended or its time is up"},
		{"X2", "only the live holder of an item suspends it"},
		{"X3", "no job goes on before its wait is over"},
		{"X4", "a wait gives the status, result and worker that each item had at its end, and fails exactly if a result is lacking"},
		{"X5", "a wait that has answered stays over, and gives every attempt the same answer"},
		{"X6", "a child that has ended runs again only if it is retried, however often its parent posts it"},
	}
}

// scheduleRules are those of the items that schedules post.
func scheduleRules() []Rule {
	return []Rule{
		{"Y1", "no due time posts twice"},
		{"Y2", "an item's key and input name a due time, and the input counts the times that were missed since the last item"},
		{"Y3", "a schedule posts nothing early, while it is paused, or before its last item has ended"},
		{"Y4", "after the faults, a schedule posts for the present time again"},
	}
}

// reworkRules are those of parents that are redone, of questions, and of trees that are cancelled.
func reworkRules() []Rule {
	return []Rule{
		{"Z1", "a parent's result is made from its children as they stand, also after one was sent back or mended"},
		{"Z2", "a step or a child runs again only if it was retried, or something that it was made from"},
		{"Z3", "only its assignee answers a question, once until it is retried, and an acknowledged answer is stored"},
		{"Z4", "a job gets exactly the answer that stands, also when it replaces an earlier one"},
		{"Z5", "once a cancel with children has returned, every descendant has ended, and none is granted"},
	}
}

// syncRules are those of the route sync.
func syncRules() []Rule {
	return []Rule{
		{"O1", "a repeat of a request gets the same outcomes, less the grants that have ended, and only a late copy is refused"},
		{"O2", "a part takes effect once if it is acknowledged and otherwise never, and no copy of its request runs it again"},
		{"O3", "a worker is told of every grant that lasts until its request is answered"},
		{"O4", "the steps that come with a grant are exactly the stored ones"},
		{"O5", "the command that stores a step carries its counts"},
	}
}

// RuleOf is what a code demands; "" for one that is none.
func RuleOf(code string) string {
	for _, r := range Rules() {
		if r.Code == code {
			return r.Wants
		}
	}
	return ""
}

// Package transcript is the third system of a board: what is said on it, and by whom (SPEC §4).
//
// A message belongs to a desk, answers an earlier one or none, and changes only if it is erased. Its number
// rises over all desks. A conversation is what is said on a desk, or under one message of it. Who
// was shown how much of one is a watermark, and a delta is the rest. A digest is a message too: it is
// shown in the place of others, and they stay until an operator archives them.
//
// Some lines of a message take part in a deliberation: "!support #cache ^12 it is slow". They are
// its traces, read once, when it is posted, and kept beside it. What a room thinks is never
// stored: it is a fold over the traces of a desk, the same for any order they are given in.
//
// An InboxReader joins the messages to a name, to all and to held items into the inbox of one session or job.
package transcript

// Package harness runs the examples of the client, so that the code of their members is all there is to
// copy.
//
// An example is one program. Started by you it is the host: it starts itself again for every member,
// each a process of its own that can be killed, beside three nodes of raftboard, whose leader can be
// killed too. The host sees what the members do only through the feed of their board, which is recorded
// from the first revision on. In the end it says whether their result was right, and how the board was
// used: who read whom, what conflicted, what was taken over. The host can also steer the work with
// raftboard commands, which it prints.
//
// With --endpoints an example runs on a cluster that is there, on a board of its own, and kills no node.
package harness

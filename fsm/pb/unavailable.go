package boardpb

// FieldReplay marks an answer of the code unavailable from a node that replays its log after a start. Got is the
// entry that it has reached, and Limit the one that it must reach.
const FieldReplay = "replay"

// These fields mark an answer of the code unavailable after which a retry at the same node is useless.
const (
	// FieldMajority says that the node reaches too few voters for an election.
	FieldMajority = "majority"
	// FieldNoCluster says that the node belongs to no cluster, so it cannot be part of a majority.
	FieldNoCluster = "cluster"
)

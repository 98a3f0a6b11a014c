package boardpb

// These fields mark an answer of the code unavailable after which a retry at the same node is useless.
const (
	// FieldMajority says that the node reaches too few voters for an election.
	FieldMajority = "majority"
	// FieldNoCluster says that the node belongs to no cluster, so it cannot be part of a majority.
	FieldNoCluster = "cluster"
)

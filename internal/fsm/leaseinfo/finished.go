package leaseinfo

// AnyHost is the Lease.FinishedOn of work that a worker on any machine can land.
const AnyHost = "*"

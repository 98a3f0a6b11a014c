package leaseinfo

// Lease.FinishedOn names the host that keeps the finished work of an item, which only has to be stored or merged. AnyHost
// is its value if a worker on any machine can do that.
const AnyHost = "*"

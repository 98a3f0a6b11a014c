// Package wan joins network namespaces by links with delay, jitter, loss and a rate, for tests and benchmarks.
//
// Many kernels of virtual machines lack netem, so this process carries the IPv4 packets itself, between one TUN device
// in each namespace. The hosts' own TCP therefore meets real losses and full queues. It runs with CUBIC, the default of
// Linux, whatever this machine prefers. A Network needs root, ip and nsenter.
//
// A Profile names a set of links. The fault tests on virtual time use the same profiles without a Network.
package wan

// Package leaseinfo answers questions that the lease of an item settles by itself: who may claim the item,
// who made an attempt and with which input, and what came after its grant. It reads no other state.
package leaseinfo

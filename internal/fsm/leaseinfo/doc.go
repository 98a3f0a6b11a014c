// Package leaseinfo answers questions about an item from its lease record alone: who may claim the item,
// who made an attempt and with which input, and what came after its grant. It reads no other state.
package leaseinfo

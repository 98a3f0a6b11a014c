// Package leaseinfo answers questions about an item, mostly from its lease record alone: who may claim the item,
// who made an attempt and with which input, and what came after its grant. Only OnDiskOf looks up records on the board.
package leaseinfo

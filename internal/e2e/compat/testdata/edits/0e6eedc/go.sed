# Edits to the released Go tests of cmd/raftboard. Each needs a reason.

# The scripts pick ports that the kernel may give to another socket before they listen.
s/freeAddr(ts)/unusedAddr()/

# ^N is a citation, so the room's decision also rests on the three messages that its supporters name.
s/rests on \[56\] records/rests on [89] records/

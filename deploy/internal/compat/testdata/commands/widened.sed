# The flags whose new type takes every value that the released type took. Each needs a reason.

# A size without a unit still counts MiB.
s/\( --min-free-mib of type\) uint64$/\1 size/

# The flag may be repeated, and a value that is no template still names the key file.
s/^\(raftboard post has the flag --key of type\) string$/\1 stringArray/

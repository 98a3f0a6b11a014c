# The flags whose new type takes every value that the released type took. Each needs a reason.

# A size without a unit still counts MiB.
s/\( --min-free-mib of type\) uint64$/\1 size/

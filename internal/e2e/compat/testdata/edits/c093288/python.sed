# Edits to the Python tests of this release. Each needs a reason.

# A new board takes values of 512 KiB.
s/"x" \* 100_000, "too_large"/"x" * 600_000, "too_large"/
s/for size in 100_000, /for size in 600_000, /

# Edits to the command-line scripts of this release and of earlier ones. Each needs a reason.

# A new cluster is at the highest level that its binary knows.
s/^stdout '^FEATURE LEVEL 3\$'$/stdout '^FEATURE LEVEL [4-9]$'/
s/^stdout '"level":3,/stdout '"level":[4-9],/
s/knows the feature levels 1 to [23], not 99/knows the feature levels 1 to \\d, not 99/

# This script reads a node's own files with the old binary, which can do so only while the level is held.
/^serve serving .* --backup-keep 1000 --backup-dir copies$/s/$/ --max-feature-level 3/
/^serve 'serving' --data-dir d .* --tls-cert n1.crt /{
/--max-feature-level/!s/$/ --max-feature-level 3/
}

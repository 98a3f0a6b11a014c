# Edits to the command-line scripts of this release and of earlier ones. Each needs a reason.

# A new cluster is at the highest level that its binary knows.
s/^stdout '^FEATURE LEVEL 5\$'$/stdout '^FEATURE LEVEL [6-9]$'/
s/^stdout '"level":5,/stdout '"level":[6-9],/
s/^until 'level=5' /until 'level=[6-9]' /
s/knows the feature levels 1 to 5, not 99/knows the feature levels 1 to \\d, not 99/

# These scripts read a node's own files with the old binary, which can do so only while the level is held.
/--max-feature-level/!{
/^serve serving .* --backup-keep 1000 --backup-dir copies$/s/$/ --max-feature-level 5/
/^serve 'serving' --data-dir d .* --tls-cert n1.crt /s/$/ --max-feature-level 5/
}

# These scripts fill the memory budget with large values. From level 6 on, those count against the disk budget.
/--max-feature-level/!{
/^dev --memory 960MiB$/s/$/ --max-feature-level 5/
/^# A restore that has no room beside the board/,/^exec /s/^dev$/& --max-feature-level 5/
/^# A board without room for an output takes no attempt/,/^exec /s/^dev .*/& --max-feature-level 5/
}

# A check that meets the job while it runs posts a second notice, as it did in 0.5.0. So the count is read before that job.
/-- grep 'Start one: raftboard work'$/{
n
a\
exec raftboard trigger list\
stdout ' 1 +stalled since'
}
s/^stdout ' 1 +fires after 1s'$/stdout 'fires after 1s'/

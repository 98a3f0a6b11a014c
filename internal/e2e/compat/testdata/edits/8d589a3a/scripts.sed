# Edits to the command-line scripts of this release and of earlier ones. Each needs a reason.

# A new cluster is at the highest level that its binary knows.
s/^stdout '^FEATURE LEVEL 4\$'$/stdout '^FEATURE LEVEL [5-9]$'/
s/^stdout '"level":4,/stdout '"level":[5-9],/
s/^until 'level=4' /until 'level=[5-9]' /
s/knows the feature levels 1 to 4, not 99/knows the feature levels 1 to \\d, not 99/

# These scripts read a node's own files with the old binary, which can do so only while the level is held.
/--max-feature-level/!{
/^serve serving .* --backup-keep 1000 --backup-dir copies$/s/$/ --max-feature-level 4/
/^serve 'serving' --data-dir d .* --tls-cert n1.crt /s/$/ --max-feature-level 4/
}

# A dependent that keeps an old result may now be a triggered item that has not run yet.
s/stays in 1 done or running dependent/stays in 1 (done or running )?dependent/

# A version that is cited now leaves its sources behind when it goes. They are unknown only if it went before the citation.
/^exec raftboard append findings\/slow 1 --cite draft --as scout$/d
/^exec raftboard set draft 2 --if-version 1 --as scout$/a\
exec raftboard append findings/slow 1 --cite draft@1 --as scout

# A release may now have a reason, and the delay of "Retry-After: 0". Refusing them failed the job's attempt.
/^exits 2 raftboard release claims\/a --reason why$/d
/^exits 2 raftboard release claims\/q --retry-after 0$/d

# A refusal of the worker's own commit message no longer fails the attempt, but one of the agent's message does.
s/^\(if test -e c; then git commit -qam 'feat: c'; else touch c\); fi$/\1; git add c; git commit -qm c; fi/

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

# The hook now goes to the file that Claude Code also reads in a subdirectory.
s|^grep \('(?s)"PreToolUse".*'\) \.claude/settings\.json$|exec sh -c 'cat .claude/settings*.json'\nstdout \1|

# In src, the path src/parser now means what the board shows under that name, and no longer src/src/parser.
s|^exec raftboard lock src/parser src/new.go fresh/new.go$|exec raftboard lock go.mod src/new.go fresh/new.go|
s|^stderr 'src/parser means src/src/parser here'$|stderr 'go.mod means src/go.mod here'|

# The help shows a newer commit hook than this release's manual. The hook of that manual must keep working.
s/raftboard locks --help | grep -A1 "#!\/bin\/sh"/grep -A1 "#!\/bin\/sh" "$REPO\/docs\/locks.md"/

# A backup that is being written when its directory moves fails for another reason first.
s/^stdout \('.(failing: ..not a directory'\)$/until \1 raftboard status --local/

# On busy cores, loading the system's authorities takes longer than this timeout.
s/--server-name localhost --timeout 200ms/--server-name localhost --timeout 2s/

# A new board has the setting keep_logs, so the same refusal names a higher level.
s/board default was saved at feature level 2,/board default was saved at feature level \\d,/

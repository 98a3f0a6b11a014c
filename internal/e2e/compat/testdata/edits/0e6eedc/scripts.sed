# Edits to the released command-line scripts before they run against new nodes. Each needs a reason.

# Writers with an open loop now count as at work without registering, so those of earlier steps end first.
/^exec raftboard member start --as absent$/i\
exec sh -ec 'for name in worker-1 w2 w3 writer; do raftboard member start $name; raftboard member end $name; done'\
exec raftboard wait --as scout --loop $SCOUT
/^exec raftboard wait --as scout --loop \$SCOUT &all&$/i\
exec raftboard wait --as writer --loop $WRITER

# A view with a small budget is now the bare count of its entries. Only a budget below 6 is refused.
s/--limit-tokens 9$/--limit-tokens 5/
s/limit_tokens is 9; what encloses .* alone/limit_tokens is 5, at least 6/

# An election's grace no longer stretches the delay of a failed item. Two earlier attempts raise that
# delay to 4 s, which outlasts the start of a process on a busy machine.
/^exits 17 raftboard run --next/i\
exec raftboard claim claims/b\
exec raftboard release claims/b --force\
exec raftboard claim claims/b\
exec raftboard release claims/b --force

# A dead endpoint is a port that the script has found free, not a fixed one.
/127\.0\.0\.1:1$/b dead
/127\.0\.0\.1:1 /b dead
b
:dead
i\
port DEAD
s/127\.0\.0\.1:1/$DEAD/

# Edits to the released command-line scripts before they run against new nodes. Each needs a reason.

# The released command line verifies a backup with its own state machine, which cannot know level 2.
# The two scripts that take backups therefore run against new nodes at level 1.
/^# F-35, T-31, T-55:/,$ s/^dev/dev --max-feature-level 1/
/^# T-93: the first minute/,$ s/^dev/dev --max-feature-level 1/

# A view with a small budget is now the bare count of its entries. Only a budget below 6 is refused.
s/--limit-tokens 9$/--limit-tokens 5/
s/limit_tokens is 9; what encloses .* alone/limit_tokens is 5, at least 6/

# A dead endpoint is a port that the script has found free, not a fixed one.
/127\.0\.0\.1:1$/b dead
/127\.0\.0\.1:1 /b dead
b
:dead
i\
port DEAD
s/127\.0\.0\.1:1/$DEAD/

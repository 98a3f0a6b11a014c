# Edits to the released command-line scripts before they run against new nodes. Each needs a reason.

# The released command line verifies a backup with its own state machine, which cannot know level 2.
# The two scripts that take backups therefore run against new nodes at level 1.
/^# F-35, T-31, T-55:/,$ s/^dev/dev --max-feature-level 1/
/^# T-93: the first minute/,$ s/^dev/dev --max-feature-level 1/

# A dead endpoint is a port that the script has found free, not a fixed one.
/127\.0\.0\.1:1$/b dead
/127\.0\.0\.1:1 /b dead
b
:dead
i\
port DEAD
s/127\.0\.0\.1:1/$DEAD/

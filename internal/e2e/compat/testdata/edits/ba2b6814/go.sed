# Edits to the Go tests of cmd/raftboard, in this release and in earlier ones. Each needs a reason.

# The scripts start thousands of commands, which would each collect garbage while they start.
/env.Setenv("RAFTBOARD_AS", "worker-1")/a\
env.Setenv("GOGC", "400")

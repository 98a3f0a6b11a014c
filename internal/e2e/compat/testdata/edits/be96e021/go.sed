# Edits to the Go tests of the command line of this release and of earlier ones. Each needs a reason.

# The short and the long scripts run together here, which can take two slow cores more than eight minutes.
s/\(Deadline: *time.Now().Add(\)8 \* time.Minute/\115 * time.Minute/

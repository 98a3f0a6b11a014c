# Edits to the tests of the state machine, in this release and in later ones, that the overlay needs.

# The board takes the further steps of a command in its leader's ticks. Without them, a pipeline would ask for ever.
/w.answers\["another step"\]++$/a\
		w.s.apply(tickCommand())

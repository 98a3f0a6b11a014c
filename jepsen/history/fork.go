package history

// Fork is the name of a Fault whose target nodes ran from old copies of their data, and so wrote a second history.
// No client could reach them, and what they stored was thrown away afterwards.
const Fork = "fork"

package history

// Fork is the name of a record that says that its targets ran a second history, from old copies of their data.
// No client could reach them, and what they stored was thrown away afterwards.
const Fork = "fork"

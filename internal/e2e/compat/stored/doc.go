// Package stored opens the data directories and backups that each release wrote, and needs no build of a release.
// Run it with tools/compat.sh fixtures.
//
// RELEASE=NUMBER tools/compat.sh store runs a release's own build, which makes these files in ../testdata/releases/NUMBER:
//
//	wal.tar.gz, boltdb.tar.gz  the data directory of a killed node, with a snapshot and a tail of the log
//	backup.tar.gz              a snapshot and a board file
//	logs-*.gob.zst             recordings of the state machine, which the package logs replays
//	openapi.json.gz            the HTTP routes, which the package faces compares
//	tools.json.gz              the MCP tools, likewise
//	go.zip                     the Go names; tools/fixtures.sh compares these and the files below with this tree
//	protocol.binpb.gz          the protobuf descriptors
//	commands.txt.gz            the commands, flags and exit codes; ../testdata/commands/widened.sed excuses a wider type
//	python.json.gz             the Python names and parameters
//	typescript.json.gz         the TypeScript declarations
//
// make.sh writes the three archives. Each has transcripts: shell lines, with what they printed under the release.
// From 0.4.0 on, each also has the attached files and the Git repository into which jobs have merged their changes.
// From 0.5.0 on, each has saved steps of jobs, a half-spent budget, and LangGraph checkpoints, which its copy of resumable.py resumes.
package stored

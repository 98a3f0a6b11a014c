// Package stored opens the data directories and backups that each release wrote, and needs no build of a release.
// Run it with tools/compat.sh fixtures.
//
// RELEASE=NUMBER tools/compat.sh store runs a release's own build, which makes these files in ../testdata/releases/NUMBER:
//
//	wal.tar.gz, boltdb.tar.gz  the data directory of a killed node, with a snapshot and a tail of the log
//	backup.tar.gz              a snapshot and a board file
//	logs-*.gob.zst             recordings of the state machine, which the package logs replays
//
// make.sh writes the three archives. Each has transcripts: shell lines, with what they printed under the release.
// From 0.4.0 on, each also has the attached files and the Git repository into which jobs have merged their changes.
// From 0.5.0 on, each has saved steps of jobs, a half-spent budget, and LangGraph checkpoints, which resumable.py resumes.
// From 0.6.0 on, each has jobs that wait for children and for an answer, a schedule, a charged estimate and large values.
package stored

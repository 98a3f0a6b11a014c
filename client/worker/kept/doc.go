// Package kept holds the output of jobs that succeeded, but whose result or files could not be stored. It lies in a private folder
// below TMPDIR, where every worker of this user finds it, also after a restart. The Python client shares the folder and its bounds.
package kept

// Package redraw takes the old states of progress bars out of a job's output, so that they push no useful line out of a
// log or a reason. The Python client does the same in _redraw.py, and both are tested with testdata/cases.json.
package redraw

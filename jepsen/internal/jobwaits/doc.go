// Package jobwaits has the names that the workload, the checkers and the report share for the waits of jobs.
package jobwaits

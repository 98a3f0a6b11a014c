// Package jobsteps has the names that the workload, the checkers and the report share for the steps of jobs.
package jobsteps

// Package duetimes has the names that the workload, the checkers and the report share for schedules.
package duetimes

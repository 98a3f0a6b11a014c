// Package terms has the names and records that the workloads, the checkers and the report share for steps, waits,
// schedules and budgets.
package terms

// Package paidwork has the names that the workload, the checkers and the report share for budgets and fair turns.
package paidwork

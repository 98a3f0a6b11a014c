// Package phases has the commands under "phase" and "execution": locks, writes, conflicts and the audit of phases.
package phases

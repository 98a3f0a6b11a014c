// Package memorycap tests the memory budget on three node processes, each under a memory limit. Its test needs
// Linux and the build tag deploy; tools/deploy.sh runs it.
package memorycap

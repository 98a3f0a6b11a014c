// Package memorycap tests the memory budget on three node processes, each under a memory limit. Its tests need
// Linux and the build tag deploy; tools/deploy.sh runs them.
package memorycap

// Package fulldisk tests three node processes, each on a small ext4 volume of its own. Its tests need Linux, root for
// the loop devices, and the build tag deploy; tools/deploy.sh runs them.
package fulldisk

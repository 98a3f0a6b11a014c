// Package runbooks runs the commands of the manual's runbooks as written, on clusters that were set up by docs/deploy.md,
// and checks the data afterwards. Its tests need root and the build tag deploy; tools/deploy.sh runs them.
package runbooks

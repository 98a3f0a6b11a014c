// Package certrenewal tests that nodes renew their certificates while clients use them. Its test needs root and the
// build tag deploy; tools/deploy.sh runs it. It waits for over a minute of real time, so it has a package of its own,
// which starts first and runs beside the others.
package certrenewal

// Package attachments tests files that travel between machines, with a shared directory and with a bucket of SeaweedFS
// as the store. Its tests have the build tag deploy, and run with tools/deploy.sh test.
package attachments

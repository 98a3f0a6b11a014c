// Package proxy tests three node processes behind Debian's nginx, with the shipped example and with a plain proxy_pass.
// Its test needs the build tag deploy; tools/deploy.sh runs it.
package proxy

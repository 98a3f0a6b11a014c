// Package sdnotify tells systemd how a node is doing. Where systemd does not listen, it does nothing.
package sdnotify

// Package machines gives a test several Debian-like machines, on which it runs the manual's commands as written.
//
// A machine has its own network, UTS and mount namespaces. Its /etc, /usr, /var, /tmp, /root, /home, /opt, /srv and
// /mnt show the host's files, but writes to them stay in memory. Its own name resolves to 127.0.1.1, and raftboard is
// installed as the .deb installs it. The machines of one Network share a bridge with no route to the outside. They
// also share a PID namespace, so the kernel removes everything when the test ends, even if the test is killed.
//
// No systemd and no sshd run here. The scripts in bin stand in for systemctl, journalctl, ssh, scp and sudo.
//
// The package needs root, iproute2, util-linux and perl, so it is behind the build tag deploy. It installs the binary
// that $RAFTBOARD_BIN names, or builds one.
package machines

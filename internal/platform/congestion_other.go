//go:build !linux

package platform

import "net"

// WithBBROnLoss returns the connection as it is, because only Linux lets a program choose BBR.
func WithBBROnLoss(conn net.Conn, _ func(error)) net.Conn { return conn }

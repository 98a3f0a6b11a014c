package main

import (
	"fmt"
	"net"
	"os"
	"sync/atomic"
)

var portsTried atomic.Int64

// unusedAddr returns an address that stays free until the test listens on it. It hands out no port twice,
// and stays below those that the kernel gives to other sockets and those that localcluster takes.
func unusedAddr() string {
	const first, count = 10_000, 10_000
	for range count {
		addr := fmt.Sprintf("127.0.0.1:%d", first+(int64(os.Getpid())*997+portsTried.Add(1))%count)
		if l, err := net.Listen("tcp", addr); err == nil && l.Close() == nil {
			return addr
		}
	}
	panic("no port from 10000 to 19999 is free")
}

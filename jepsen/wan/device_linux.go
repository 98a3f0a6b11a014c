package wan

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// openDevice creates a TUN device and moves it into a network namespace. The device lasts until its file is closed.
func openDevice(namespace string) (*os.File, error) {
	// The kernel picks a free name here, and the device gets its real name when it moves into the namespace.
	request, err := unix.NewIfreq("newwan%d")
	if err != nil {
		return nil, err
	}
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	if err = unix.IoctlIfreq(fd, unix.TUNSETIFF, request); err == nil {
		err = ip("/proc/self/ns/net", "link set %s netns %s name %s", request.Name(), namespace, deviceName)
	}
	if err != nil {
		return nil, errors.Join(err, unix.Close(fd))
	}
	return os.NewFile(uintptr(fd), deviceName), nil
}

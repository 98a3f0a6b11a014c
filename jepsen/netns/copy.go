package netns

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// CopyData implements nemesis.Copier. A node has one such copy at a time.
func (c *Cluster) CopyData(i int) (putBack func() error, err error) {
	whileDown := func(do func(data, saved string) error) error {
		return c.with(i, func(n *node) error {
			if n.alive() {
				return fmt.Errorf("netns: %s runs", n.name)
			}
			if err := n.powered(); err != nil {
				return err
			}
			return do(n.data(), filepath.Join(n.dir(), "copy"))
		})
	}
	putBack = func() error {
		return whileDown(func(data, saved string) error { return errors.Join(empty(data), copyDir(saved, data)) })
	}
	return putBack, whileDown(func(data, saved string) error { return errors.Join(os.RemoveAll(saved), copyDir(data, saved)) })
}

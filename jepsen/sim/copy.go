package sim

import "errors"

// CopyData implements nemesis.Copier. It copies only the node's in-memory disk, because its other files do not change.
func (r *Run) CopyData(i int) (putBack func() error, err error) {
	whileDown := func(do func() error) error {
		_, release, err := r.take(i) // nobody else starts or ends the node until release
		if err != nil {
			return err
		}
		defer release()
		if r.servers.Running(i) != nil {
			return errors.New("it is up, and has its files open")
		}
		return do()
	}
	err = whileDown(func() error {
		disk := r.servers.Member(i).Disk
		saved, err := disk.Copy()
		putBack = func() error {
			return whileDown(func() error {
				disk.PutBack(saved)
				return nil
			})
		}
		return err
	})
	return putBack, err
}

package transport

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"raftboard/internal/platform"
	"raftboard/node"
	"raftboard/transport/internal/backups"
	"raftboard/transport/internal/monitor"
	"raftboard/transport/internal/service"
)

const (
	maxBackupsKept = 10_000          // each new backup reads the headers of all the kept ones
	backupStopWait = 2 * time.Second // a backup directory that hangs must not keep the node from stopping
)

// Backups is the schedule by which a node takes backups. Its zero value takes none.
type Backups struct {
	Every time.Duration // 0: no backups
	Keep  int           // how many files the node keeps
	Dir   string        // "" is the folder backups in the data directory

	// Compress makes the node write zstd files, whose names end in .snap.zst.
	Compress bool
}

func (b Backups) validate() error {
	switch {
	case b.Every == 0:
	case b.Every < time.Second: // the names of the files count seconds
		return &ConfigError{Setting: "backup-every", Problem: fmt.Sprintf("%v is less than a second", b.Every),
			Hint: "give a duration such as 6h, or 0 to take no backups"}
	case b.Keep < 1 || b.Keep > maxBackupsKept:
		return &ConfigError{Setting: "backup-keep", Problem: fmt.Sprintf("a node keeps from 1 to %d backups, not %d", maxBackupsKept, b.Keep),
			Hint: "give a number such as 8; --backup-every 0 turns backups off"}
	}
	return nil
}

// prepareBackups creates the backup directory and returns the schedule, or nil if the node neither takes nor has backups. The data directory
// must be open. member says that the node already belongs to a cluster; it then starts even if it cannot write backups.
func (c *Config) prepareBackups(member bool, fingerprint string) (*backups.Schedule, error) {
	usualDir := filepath.Join(c.DataDir, node.BackupsDir)
	dir, err := filepath.Abs(cmp.Or(c.Backups.Dir, usualDir))
	formerDir := ""
	if c.Backups.Dir != "" && backups.HasFiles(usualDir) {
		formerDir = usualDir
	}
	isOn := c.Backups.Every > 0
	if !isOn && formerDir == "" && !backups.HasFiles(dir) {
		return nil, nil
	}
	if err == nil && isOn {
		err = backups.Prepare(dir)
	}
	if isSameDirectory(dir, formerDir) {
		formerDir = ""
	}
	if err == nil && isOn && c.Backups.Dir == "" { // the node's own user must be able to start after root has run it
		err = platform.GiveToDirectoryOwner(c.DataDir, node.BackupsDir)
	}
	if err != nil && member { // one lost mount must not keep a whole cluster down
		c.Logger.Error("backups cannot be written; the node starts, and tries again when one is due", "error", err)
	} else if err != nil {
		return nil, &ConfigError{Setting: "backup-dir", Problem: "backups cannot be written: " + err.Error(),
			Hint: "give a directory that the node's user may write, and under systemd list it in ReadWritePaths; --backup-every 0 turns backups off"}
	}
	if goesAlong(dir, c.DataDir) {
		fingerprint = ""
	}
	return &backups.Schedule{Fingerprint: fingerprint, Every: c.Backups.Every, Keep: c.Backups.Keep, Dir: dir, Logger: c.Logger.Named("backups"),
		Compress: c.Backups.Compress, BesideData: platform.SameVolume(dir, c.DataDir), FormerDir: formerDir}, nil
}

func isSameDirectory(a, b string) bool {
	first, errA := os.Stat(a)
	second, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(first, second)
}

// takeBackups runs the schedule until the server stops.
func (s *Server) takeBackups(n *node.Node) {
	if s.monitor.Backups == nil {
		return
	}
	identity := s.dir.Identity()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		s.monitor.Backups.Run(s.ctx, backupSource{n, s.service.Files, s.service}, identity.NodeName, identity.ClusterID)
	}()
	<-s.ctx.Done()
	select {
	case <-ended:
	case <-time.After(backupStopWait):
		s.cfg.Logger.Warn("the backup directory does not respond, so the node stops without waiting for it")
	}
}

// backupSource implements backups.Source for a node.
type backupSource struct {
	*node.Node
	service.OwnFiles
	service *service.Service
}

func (b backupSource) CatchUp(ctx context.Context) error {
	const stale = false // wait until the node has every acknowledged write
	if _, refused := b.service.BackupView(ctx, b.Node, stale); refused != nil {
		if monitor.CatchingUp(b.Node) {
			return backups.ErrBehind
		}
		return errors.New(refused.Message)
	}
	return nil
}

func (b backupSource) StateBytes() uint64 { return b.View().StateBytes() }

func (b backupSource) Applied() uint64 { return b.View().Applied() }

// ReplaceBefore waits for the sweep that ends the grace period of unused attachments. A backup from before that might need them.
func (b backupSource) ReplaceBefore() uint64 { return b.View().Cluster().SweptIndex }

func (b backupSource) RequiredSpace() uint64 {
	_, required, _ := b.Space()
	return required
}

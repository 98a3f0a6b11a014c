package server

import (
	"time"

	"github.com/spf13/pflag"

	"raftboard/cmd/raftboard/exitcode"
	"raftboard/transport"
	"raftboard/transport/compressed"
)

const (
	defaultBackupEvery = 6 * time.Hour
	defaultBackupKeep  = 8
)

func declareBackups(fs *pflag.FlagSet, b *transport.Backups) {
	fs.DurationVar(&b.Every, "backup-every", 0, "take a backup this often; 0 takes none (default: 6h with --init or a join string, otherwise none)")
	fs.IntVar(&b.Keep, "backup-keep", defaultBackupKeep, "keep this many scheduled backups of this node")
	fs.StringVar(&b.Dir, "backup-dir", "", "write scheduled backups to this directory (default: the folder backups in --data-dir)")
	fs.VarPF((*compressed.Flag)(&b.Compress), "backup-compress", "", "compress scheduled backups with zstd; their names then end in .snap.zst").NoOptDefVal = "true"
}

// scheduleBackups turns backups on for a node that manages its own certificates, unless --backup-every has decided.
func (f *serveFlags) scheduleBackups(managed bool) error {
	switch {
	case f.given("backup-every"):
	case managed:
		f.cfg.Backups.Every = defaultBackupEvery
	case f.given("backup-dir"), f.given("backup-keep"):
		return exitcode.Usagef("--backup-every 6h", "--backup-dir and --backup-keep need a schedule, and this node has none")
	case f.cfg.Backups.Compress:
		return exitcode.Usagef("--backup-every 6h", "--backup-compress needs a schedule, and this node has none")
	}
	return nil
}

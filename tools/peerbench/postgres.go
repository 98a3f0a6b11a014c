package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/jackc/pgx/v5"

	"raftboard/client/localcluster"
)

// debianPostgres matches the directories in which Debian keeps the server's programs, which are not on the PATH.
const debianPostgres = "/usr/lib/postgresql/*/bin"

var errNoPostgres = errors.New("no Postgres server was found: install it with `apt install postgresql` or " +
	"`micromamba install -c conda-forge postgresql`, or name the directory of its initdb with --postgres")

// findPostgres returns the directory with the server's programs: the given one, or that of the PATH, or the
// newest one that matches the pattern.
func findPostgres(given, pattern string) (string, error) {
	if given != "" {
		if !hasPostgres(given) {
			return "", fmt.Errorf("--postgres %s: name the directory that holds the programs initdb and postgres", given)
		}
		return filepath.Abs(given)
	}
	installed, err := filepath.Glob(pattern)
	if err != nil {
		return "", err
	}
	version := func(dir string) float64 {
		v, _ := strconv.ParseFloat(filepath.Base(filepath.Dir(dir)), 64) // any other name comes last
		return v
	}
	slices.SortFunc(installed, func(a, b string) int { return cmp.Compare(version(b), version(a)) })
	for _, dir := range slices.Concat(filepath.SplitList(os.Getenv("PATH")), installed) {
		if filepath.IsAbs(dir) && hasPostgres(dir) {
			return dir, nil
		}
	}
	return "", errNoPostgres
}

func hasPostgres(dir string) bool {
	_, noInitdb := exec.LookPath(dir + "/initdb")
	_, noServer := exec.LookPath(dir + "/postgres")
	return noInitdb == nil && noServer == nil
}

// postgresConfig makes a commit wait until two of three servers have synced it, as a commit of Raft does.
// The write-ahead log is large enough that no checkpoint is forced during a measurement.
const postgresConfig = `
listen_addresses = '127.0.0.1'
unix_socket_directories = ''
synchronous_standby_names = 'ANY 1 (*)'
synchronous_commit = on
fsync = on
shared_buffers = 1GB
min_wal_size = 1GB
max_wal_size = 4GB
wal_receiver_create_temp_slot = on
`

// postgresCluster is a primary and two streaming standbys.
type postgresCluster struct {
	nodes   []*process // the primary comes first
	primary string     // a connection string without a database
}

func startPostgres(ctx context.Context, bin, home string) (_ *postgresCluster, err error) {
	c := &postgresCluster{}
	defer func() {
		if err != nil {
			err = errors.Join(err, c.close())
		}
	}()
	ports, err := localcluster.FreePorts(3)
	if err != nil {
		return nil, err
	}
	owner, err := postgresOwner(home)
	if err != nil {
		return nil, err
	}
	// Without a password, every user of this machine could run programs as the server's owner.
	password := rand.Text()
	c.primary = fmt.Sprintf("host=127.0.0.1 port=%d user=%s password=%s sslmode=disable", ports[0], principal, password)
	// prepare runs a program as the owner, so that the files which it makes are the owner's.
	prepare := func(stdin string, command ...string) error {
		cmd := exec.CommandContext(ctx, command[0], command[1:]...)
		cmd.Dir, cmd.Env, cmd.Stdin = home, childEnv(), strings.NewReader(stdin)
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: owner}
		out, err := cmd.CombinedOutput()
		if err != nil && owner != nil {
			err = fmt.Errorf("%w (it runs as the user nobody, who must be able to reach --postgres and --dir)", err)
		}
		if err != nil {
			return fmt.Errorf("%s: %w\n%s", command[0], err, out)
		}
		return nil
	}
	names := []string{"primary", "standby-1", "standby-2"}
	if err := prepare(password, "tee", "password"); err != nil {
		return nil, err
	}
	if err := prepare("", filepath.Join(bin, "initdb"), "--pgdata", names[0], "--username", principal, "--pwfile", "password",
		"--auth", "scram-sha-256", "--encoding", "UTF8", "--no-locale", "--no-sync"); err != nil {
		return nil, err
	}
	// The primary ignores primary_conninfo, so all three can have the same file.
	if err := prepare(fmt.Sprintf("%sprimary_conninfo = '%s'\n", postgresConfig, c.primary), "tee", "-a", names[0]+"/postgresql.conf"); err != nil {
		return nil, err
	}
	for _, name := range names[1:] { // the copy of a server that is shut down is a base backup
		if err := errors.Join(prepare("", "cp", "-a", names[0], name), prepare("", "touch", name+"/standby.signal")); err != nil {
			return nil, err
		}
	}
	for i, name := range names {
		// SIGQUIT ends the server at once. SIGKILL would leave its shared memory behind.
		n := &process{name: name, home: home, owner: owner, endSignal: syscall.SIGQUIT,
			command: []string{filepath.Join(bin, "postgres"), "-D", name, "-p", strconv.Itoa(ports[i])}}
		c.nodes = append(c.nodes, n)
		if err := n.start(); err != nil {
			return nil, err
		}
		// A standby that finds no primary waits 5 s before it tries again.
		if err := await(ctx, "the Postgres server "+name+" did not start", func(ctx context.Context) error { return c.checkStandbys(ctx, i) }); err != nil {
			return nil, err
		}
	}
	// go.mod pins the versions of the other peers, but this one depends on the machine.
	return c, c.admin(ctx, func(conn *pgx.Conn) error {
		_, err := fmt.Fprintf(os.Stderr, "\npeerbench: River runs on Postgres %s from %s\n", conn.PgConn().ParameterStatus("server_version"), bin)
		return err
	})
}

// postgresOwner returns the user that the servers run as, or nil for this process's own. Postgres refuses to run as root,
// so for root it returns the user nobody, and makes that user the owner of home.
func postgresOwner(home string) (*syscall.Credential, error) {
	if os.Geteuid() != 0 {
		return nil, nil
	}
	nobody, err := user.Lookup("nobody")
	if err != nil {
		return nil, fmt.Errorf("run peerbench as another user than root, whom Postgres refuses: %w", err)
	}
	var owner syscall.Credential
	if _, err := fmt.Sscan(nobody.Uid+" "+nobody.Gid, &owner.Uid, &owner.Gid); err != nil {
		return nil, err
	}
	return &owner, errors.Join(os.Chmod(filepath.Dir(home), 0o711), os.Chown(home, int(owner.Uid), int(owner.Gid)))
}

// admin runs fn with a connection of its own to the primary.
func (c *postgresCluster) admin(ctx context.Context, fn func(*pgx.Conn) error) error {
	conn, err := pgx.Connect(ctx, c.primary+" dbname=postgres")
	if err != nil {
		return err
	}
	return errors.Join(fn(conn), conn.Close(ctx))
}

func (c *postgresCluster) exec(ctx context.Context, sql string) error {
	return c.admin(ctx, func(conn *pgx.Conn) error {
		_, err := conn.Exec(ctx, sql)
		return err
	})
}

// checkStandbys makes sure that the wanted number of standbys take part in commits, because the report states that they do.
func (c *postgresCluster) checkStandbys(ctx context.Context, want int) error {
	return c.admin(ctx, func(conn *pgx.Conn) error {
		var got int
		err := conn.QueryRow(ctx, `SELECT count(*) FROM pg_stat_replication
			WHERE state = 'streaming' AND sync_state = 'quorum' AND current_setting('synchronous_commit') = 'on'`).Scan(&got)
		if err == nil && got != want {
			return fmt.Errorf("%d standbys of %d take part in commits", got, want)
		}
		return err
	})
}

// pids returns the servers' processes and their children, because the children do all the work.
func (c *postgresCluster) pids() (out []int) {
	for _, n := range c.nodes {
		if n.alive() {
			out = append(append(out, n.cmd.Process.Pid), n.children()...)
		}
	}
	return out
}

func (c *postgresCluster) close() error {
	for _, n := range c.nodes {
		n.kill()
	}
	return nil
}

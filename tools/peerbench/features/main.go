package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"raftboard/cmd/raftboard/bench"
	"raftboard/tools/peerbench/features/faces"
	"raftboard/tools/peerbench/internal/rig"
)

type settings struct {
	programs, dir          string
	serve                  string
	features, faces, sizes []string
	rounds                 int
	seed                   uint64
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "features:", err)
		os.Exit(1)
	}
}

func parse() (s settings, err error) {
	var allFeatures []string
	for _, t := range tasks() {
		allFeatures = append(allFeatures, t.feature)
	}
	flag.StringVar(&s.programs, "programs", "", "the directory with the binary and the clients (set by tools/features.sh)")
	flag.StringVar(&s.serve, "serve", "", "be the client of this face (set by this program)")
	flag.StringVar(&s.dir, "dir", "", "where all data is kept meanwhile (default: for temporary files, if that is a disk)")
	flag.IntVar(&s.rounds, "rounds", 3, "how many turns each face gets in a row of the table")
	flag.Uint64Var(&s.seed, "seed", 1, "from which all inputs are made")
	features := flag.String("features", strings.Join(slices.Compact(allFeatures), ","), "the features to time")
	faces := flag.String("faces", "cli,go,http,python,typescript,mcp", "the faces through which to call them")
	sizes := flag.String("sizes", "small,large", "the sizes of the inputs")
	flag.Parse()
	s.features, s.faces, s.sizes = strings.Split(*features, ","), strings.Split(*faces, ","), strings.Split(*sizes, ",")
	switch {
	case s.programs == "" && s.serve == "":
		return s, errors.New("run tools/features.sh, which builds the clients")
	case flag.NArg() > 0:
		return s, fmt.Errorf("unexpected argument %q; --help lists the flags", flag.Arg(0))
	case s.rounds < 1:
		return s, errors.New("--rounds must be above zero")
	}
	return s, errors.Join(rig.CheckChoice("features", s.features), rig.CheckChoice("faces", s.faces), rig.CheckChoice("sizes", s.sizes))
}

func run(ctx context.Context) (err error) {
	s, err := parse()
	if err != nil {
		return err
	}
	if s.serve != "" {
		return faces.Serve(ctx, s.serve)
	}
	home, err := makeHome(s.dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(home)) }()
	c := &contest{settings: s, home: home}
	defer c.close()
	if err := c.start(ctx); err != nil {
		return err
	}

	fmt.Print(tableHead(s.faces))
	var rows []row
	for _, r := range s.rows() {
		if err := c.measure(ctx, &r); err != nil {
			return fmt.Errorf("%s: %w", r, err)
		}
		fmt.Print(tableRow(r, s.faces))
		rows = append(rows, r)
	}
	fmt.Print(worstGaps(rows, s.faces))
	return nil
}

// makeHome returns an absolute path, because the nodes and the clients run in other directories.
func makeHome(parent string) (home string, err error) {
	if parent == "" {
		parent, err = bench.RealDisk()
	}
	if err == nil {
		parent, err = filepath.Abs(parent)
	}
	if err != nil {
		return "", err
	}
	return os.MkdirTemp(parent, "raftboard-features-")
}

// rows lists the chosen rows of the table. The large input of a task follows its small one.
func (s settings) rows() (rows []row) {
	for _, t := range tasks() {
		if !slices.Contains(s.features, t.feature) {
			continue
		}
		if slices.Contains(s.sizes, "small") {
			rows = append(rows, row{task: t, size: t.small})
		}
		if slices.Contains(s.sizes, "large") {
			rows = append(rows, row{task: t, size: t.large})
		}
	}
	return rows
}

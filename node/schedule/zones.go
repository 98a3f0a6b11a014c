package schedule

import (
	"archive/zip"
	_ "embed"
	"io/fs"
	"path"
	"strings"
	"sync"
	"time"
)

// The zones come from the binary alone. time.LoadLocation prefers the machine's files, even with time/tzdata, so a schedule
// could move or stop when another node became the leader.

//go:generate cp $GOROOT/lib/time/zoneinfo.zip .

// zoneArchive is a constant: IANA's database of time zones, which is in the public domain, as Go compiles it.
//
//go:embed zoneinfo.zip
var zoneArchive string

// zones is a constant: the files of zoneArchive, one for each zone.
var zones = sync.OnceValue(func() *zip.Reader {
	archive, err := zip.NewReader(strings.NewReader(zoneArchive), int64(len(zoneArchive)))
	if err != nil {
		panic(err) // it is a part of the binary
	}
	return archive
})

func zoneFile(name string) ([]byte, error) { return fs.ReadFile(zones(), name) }

// findZone returns a zone under its official name, or nil. It also takes the spellings that only some machines have, such as
// posix/Europe/Oslo on Linux and europe/oslo on a Mac, because release 0.6.0 has stored those.
func findZone(name string) *time.Location {
	if name == "" {
		return time.UTC
	}
	name = strings.TrimPrefix(strings.TrimPrefix(path.Clean(name), "posix/"), "right/")
	for _, file := range zones().File {
		if !strings.EqualFold(file.Name, name) {
			continue
		}
		rules, _ := zoneFile(file.Name) // without rules, the next call fails too
		zone, _ := time.LoadLocationFromTZData(file.Name, rules)
		return zone
	}
	return nil
}

package work

import (
	"fmt"
	"path/filepath"
	"strings"

	"raftboard/client"
	"raftboard/client/worker/kept"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/internal/job"
)

// commandOfStep is a step's command line without the directories of the attempt, which differ each time.
func commandOfStep(argv []string) string {
	command := strings.Join(argv, "\x00")
	if in := cli.Getenv("RAFTBOARD_IN"); filepath.IsAbs(in) && in != job.NoDir {
		return strings.ReplaceAll(command, filepath.Dir(in), "")
	}
	return command
}

// keepUnfitStep saves an output that no board takes, for a person. It returns cause, with the place of the output in front.
func keepUnfitStep(b *client.Board, key, name string, printed []byte, cause error) error {
	place := kept.PlaceOf("unfit step", b.Name(), b.Incarnation(), key, name)
	if err := place.KeepIfRoom("", kept.Output{Key: key, Draft: printed}); err != nil {
		return fmt.Errorf("%w; the output could not be kept on this machine either: %v", cause, err)
	}
	return &kept.Error{Cause: cause, Where: place.Where(client.ThisProcess().Host)}
}

package cli

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"

	"raftboard/transport/invite"
)

func TestAPasteIsReadToItsEndAndNoFurther(t *testing.T) {
	text := invite.Invitation{Kind: invite.Join, Endpoints: []string{"n1:8970"}, Token: "rbt_abcd1234_secret"}.Encode()
	head, tail := text[:72], text[72:]
	for name, c := range map[string]struct {
		arrivals []string
		want     string
		err      error
	}{
		"line by line":           {[]string{head + "\r", tail + "\r"}, text, nil},
		"CRLF":                   {[]string{head + "\r\n", tail + "\r\n"}, text, nil},
		"empty lines in a paste": {[]string{"\r" + head + "\r\r" + tail + "\rThanks!\r"}, text, nil},
		"corrected":              {[]string{"oops\x15" + head + "x\x7f" + tail + "\r"}, text, nil},
		"cut, then Enter":        {[]string{head + "\r", "\r"}, head, nil},
		"cut, then Ctrl-D":       {[]string{head, "\x04"}, head, nil},
		"Ctrl-C":                 {[]string{head + "\r", "\x03"}, "", context.Canceled},
	} {
		var arrivals []io.Reader
		for _, arrival := range c.arrivals {
			arrivals = append(arrivals, strings.NewReader(arrival))
		}
		terminal := io.MultiReader(append(arrivals, strings.NewReader("ls\r"))...)
		got, err := readPaste(terminal, io.Discard)
		if left, _ := io.ReadAll(terminal); got != c.want || !errors.Is(err, c.err) || string(left) != "ls\r" {
			t.Errorf("%s: read %q (%v), and left %q to the shell", name, got, err, left)
		}
	}
}

package jsonscan

import (
	"bytes"
	"strings"
	"testing"
)

func plainPrefixByteByByte(content []byte) (n int) {
	for n < len(content) {
		switch c := content[n]; {
		case c == '\\' && n+1 < len(content) && strings.IndexByte(`"\/bfnrt`, content[n+1]) >= 0:
			n += 2
		case c == '\\', c == '"', c < ' ':
			return n
		default:
			n++
		}
	}
	return n
}

func TestAPlainPrefixEndsAtTheSameByteWhereverThatLiesInAWord(t *testing.T) {
	for _, filler := range []string{"n", " ", "!", "#", "]", "\xa2", "\xdc", `\n`} {
		for size := range 26 {
			for at := range size {
				content := bytes.Repeat([]byte(filler), size)[:size]
				for c := range 256 {
					content[at] = byte(c)
					n, isASCII := PlainPrefix(content)
					hasHighByte := bytes.ContainsFunc(content[:n], func(c rune) bool { return c > 0x7f })
					if want := plainPrefixByteByByte(content); n != want || isASCII && hasHighByte {
						t.Fatalf("PlainPrefix(%q) is %d and %t, want %d", content, n, isASCII, want)
					}
				}
			}
		}
	}
}

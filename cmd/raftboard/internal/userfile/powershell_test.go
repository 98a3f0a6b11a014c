package userfile

import (
	"strings"
	"testing"
)

func TestAPipeOfOldPowerShellIsRefusedIfItMayHaveChangedTheText(t *testing.T) {
	for input, refused := range map[string]bool{"caf?": true, "\ufeffplain": true, "plain": false, "café?": false} {
		r := NewReader(t.Context(), strings.NewReader(input))
		r.DoubtStdin()
		if got, err := r.StoredText(Standard); (err != nil) != refused || !refused && string(got) != input {
			t.Errorf("%q was read as %q, %v", input, got, err)
		}
	}
}

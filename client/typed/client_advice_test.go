package typed_test

import (
	"fmt"
	"strings"
	"testing"

	"raftboard/client"
	"raftboard/client/typed/boardtest"
)

func TestARefusedSetOfTheClientBeneathNamesTheFix(t *testing.T) {
	t.Parallel()
	b := boardtest.New(t).Client()
	for key, fix := range map[string]string{"status": "raftboard board settings status:mode=shared", "draft": "use Mutate"} {
		_, err := b.Set(t.Context(), key, []byte("1"), client.SetOptions{Overwrite: true})
		if !strings.Contains(fmt.Sprint(err), fix) {
			t.Errorf("the error for %s lacks %q: %v", key, fix, err)
		}
	}
}

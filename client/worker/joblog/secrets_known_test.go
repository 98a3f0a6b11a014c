package joblog

import "testing"

func TestAReplacedTokenStaysMasked(t *testing.T) {
	var known KnownSecrets
	known.Find(nil, "first-token")
	if got := known.Find([]string{"API_KEY=set-later"}, "second-token").Mask("first-token second-token set-later"); got != "*** *** ***" {
		t.Error(got)
	}
}

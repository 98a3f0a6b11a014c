package land

import "testing"

func TestARefHasNoFolderThatWindowsForbids(t *testing.T) {
	id := attemptID{"claims/aux/com1/nul", 3}
	_, parsed := parseAttemptRef(refPrefix("b-1", "agents") + workRefs + id.inRef())
	if id.inRef() != "claims/aux+/com1+/nul@3" || parsed != id {
		t.Fatal(id.inRef(), parsed)
	}
}

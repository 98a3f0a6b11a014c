package fsm

import (
	"slices"
	"testing"

	"raftboard/fsm/erase"
)

func TestAnErasureLeavesAndNamesWhatAJobHasWrittenToOutlastItsItem(t *testing.T) {
	t.Parallel()
	r := newBoardOfJobs(t)
	r.must(`set results/w1/total 100`)
	for _, item := range []string{"jobs/acme/1", "jobs/acme/purged"} {
		r.must("enqueue %s 1", item)
		claim := r.must("claim %s", item).Generation
		r.must(`op set {key: "results/w1/total" value: "101" overwrite: true keep: true for_claim {key: %q generation: %d}}`, item, claim)
		r.must(`op append {key: "results/w1/parts" value: "1" for_claim {key: %q generation: %d}}`, item, claim)
		r.must("complete %s gen=%d", item, claim)
	}
	r.must(`op purge {pattern: "jobs/acme/purged" state: LEASE_STATE_DONE}`)
	r.twin = r.restored()
	preview := r.eraseAsPreviewed("jobs/acme/**")
	if got := r.board().EntryAt("results/w1/total", 3); string(got.GetValue()) != "101" {
		t.Errorf("the shared counter is %v", got)
	}
	if want := []string{"results/w1/total@2", "results/w1/total@3"}; !slices.Equal(preview.Staying, want) {
		t.Errorf("the preview says that %v stay, want %v", preview.Staying, want)
	}
	if want := []string{"jobs/acme/1", "results/w1/parts@1", "results/w1/parts@2"}; !slices.Equal(preview.Matches, want) {
		t.Errorf("the preview says that %v go, want %v", preview.Matches, want)
	}
}

func TestAPreviewNamesTheItemsWhoseAttemptsHaveSeenWhatGoes(t *testing.T) {
	t.Parallel()
	r := newBoardOfJobs(t)
	attempt := func(key string) { r.must("release %s gen=%d", key, r.must("claim %s", key).Generation) }
	r.must("enqueue jobs/acme 1")
	r.must(`complete jobs/acme gen=%d`, r.must("claim jobs/acme").Generation)
	r.must(`op enqueue {items {key: "jobs/needs" value: "1" needs: "jobs/acme"} items {key: "jobs/unstarted" value: "1" needs: "jobs/acme"}}`)
	r.must(`op enqueue {items {key: "jobs/after" value: "1" after: "jobs/acme"} items {key: "jobs/waits" value: "1"}}`)
	attempt("jobs/needs")
	attempt("jobs/after")
	r.must(`op wait_for {key: "jobs/waits" generation: %d name: "w" items: "jobs/acme"}`, r.must("claim jobs/waits").Generation)
	r.settle()
	for target, want := range map[string][]string{
		"jobs/acme":        {"jobs/after", "jobs/needs", "jobs/waits"},
		"jobs/needs@1":     {"jobs/needs"},
		"jobs/unstarted@1": nil,
	} {
		if preview, refused := erase.PreviewOf(r.board(), everyRole(), []string{target}); refused != nil || !slices.Equal(preview.Staying, want) {
			t.Errorf("erase %s: the preview is %+v, %v, want the names %v", target, preview, refused, want)
		}
	}
}

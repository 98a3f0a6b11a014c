package httpapi

import (
	"cmp"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"raftboard/client/jsonform"
	"raftboard/client/worker/resultwait"
	boardpb "raftboard/fsm/pb"
	"raftboard/internal/hint"
)

const defaultResultWait = 30 * time.Second

// wantingResult is embedded in the input of a post.
type wantingResult struct {
	Result bool    `json:"result" doc:"Wait for the result of the one item, and add the members of GET /results/{key} to the answer."`
	WaitMs *millis `json:"wait_ms" doc:"How long to wait for the result. The default is 30,000, and the limit 600,000."`
}

// check runs before the post, so that a mistake posts nothing. listed is the length of the member items,
// which is 0 in the post of a single item.
func (in wantingResult) check(listed int) error {
	switch {
	case in.WaitMs != nil && !in.Result:
		return badRequest("wait_ms", `add "result":true`, "wait_ms says how long to wait for the item's result")
	case in.Result && listed > 0:
		return badRequest("result", "post the list without it, and then GET /results?pattern=PATTERN&wait_ms=60000", "result waits for one item, not for a list")
	}
	_, err := waitTime(in.WaitMs, 0)
	return err
}

// postAndAwait adds the item's result to the answer of its post, if the caller wants it.
func postAndAwait(q *request, in *struct {
	itemsToPost
	wantingResult
}) (jsonform.Object, error) {
	if err := in.check(len(in.Items)); err != nil {
		return nil, err
	}
	in.RepostRemoved = in.RepostRemoved || in.Result
	posted, err := postItems(q, &in.itemsToPost)
	if err != nil || !in.Result {
		return posted, err
	}
	generated, _ := posted.Get("key").(string)
	rev, _ := posted.Get("rev").(uint64) // absent if the item was there already
	key := cmp.Or(in.Key, generated)
	// Posts that kept their bodies while they wait would leave the node no room for the results that they wait for.
	in.itemsToPost, q.body = itemsToPost{}, []byte{}
	_ = q.r.Body.Close() // it is in memory
	answer, err := q.awaitResult(key, resultwait.Options{Since: rev}, in.WaitMs)
	if err != nil {
		return nil, err
	}
	for _, member := range posted {
		if answer.Get(member.Name) == nil {
			answer = append(answer, member)
		}
	}
	return answer, nil
}

func getResult(q *request, in *struct {
	Key      string  `path:"key" doc:"The item."`
	WaitMs   *millis `query:"wait_ms" doc:"How long to wait for the result. The default is 30,000, and the limit 600,000."`
	Since    uint64  `query:"since" doc:"The rev of the post, or of the last timeout. With it, a later item under the same key is not taken for yours."`
	Outdated bool    `query:"outdated" doc:"Give the result even if it is outdated or invalidated, with its standing."`
}) (jsonform.Object, error) {
	return q.awaitResult(in.Key, resultwait.Options{Since: in.Since, Outdated: in.Outdated}, in.WaitMs)
}

func (q *request) awaitResult(key string, opts resultwait.Options, ms *millis) (jsonform.Object, error) {
	limit, err := waitTime(ms, defaultResultWait)
	if err != nil {
		return nil, err
	}
	opts.Limit, opts.FailInOutage = &limit, true
	opts.InJob = q.r.Header.Get(headerJob) != "" || q.r.URL.Query().Has("lease")
	item, err := resultwait.For(q.r.Context(), q.board, key, opts)
	if err != nil {
		return nil, withWayToResume(resultOf(err), key)
	}
	o := jsonform.ItemResult(item)
	o.AddSet("warnings", resultwait.Warnings(item))
	return o, nil
}

// withWayToResume tells the caller of an unfinished wait how to wait again. Repeating the post
// instead would run the job twice.
func withWayToResume(res *boardpb.Result, key string) error {
	res = proto.CloneOf(res)
	switch {
	case res.Outcome == boardpb.Outcome_OUTCOME_TIMEOUT:
		res.Hint = fmt.Sprintf("%s; the item stays, so wait again with GET /results/%s?since=%d", hint.HTTP(res.HintWording), key, res.Rev)
		res.HintWording = nil
	case res.Code == boardpb.Code_CODE_UNAVAILABLE, res.Code == boardpb.Code_CODE_READ_TIMEOUT:
		res.Key = key
		res.Message += "; wait again with GET /results/" + key + " on any node"
	}
	return refuse(res)
}

package board

import (
	boardpb "raftboard/fsm/pb"
	"raftboard/fsm/state"
)

// ListHeaders works like List, or like ListUnder if prefix is not nil. It leaves out the values, which could take a gigabyte
// for one page.
func ListHeaders(b *state.Board, pattern string, prefix *string, limit uint32, after string) (items []Item, next string, r *boardpb.Result) {
	if prefix != nil {
		return listUnder(b, *prefix, limit, after, itemHeader)
	}
	return listPattern(b, pattern, limit, after, itemHeader)
}

type itemReader func(*state.Space, *state.Key) Item

func wholeItem(space *state.Space, k *state.Key) Item {
	e := k.Top(space)
	return Item{Entry: e, Count: itemCount(space, k), Bytes: uint64(len(e.Value))}
}

func itemHeader(space *state.Space, k *state.Key) Item {
	e, items := new(boardpb.Entry), k.Items(space)
	length := items.ReadHeader(items.Len()-1, e)
	return Item{Entry: e, Count: uint64(items.Len()), Bytes: uint64(length)}
}

package state

// Nearly every command changes the record of its loop, which is its client's session. Every completion also changes the usage
// record of its namespace. One log entry may hold many commands, so the same records change many times in it. Such a record
// therefore gets one new value for the whole log entry, and each commit changes that value in place. Hashing the value is put off
// until somebody asks for the digest of the state.

// unhashed is a record whose newest value is in no digest yet. It has the zero Sum meanwhile.
type unhashed[T any] struct {
	b      *board
	record *summed[*T]
}

// changeInPlace returns the value that a record has for the log entry with the index at. The caller must fill it in. The record
// is added to putOff, the list of records that have yet to be hashed.
func changeInPlace[T any](x *Txn, at uint64, of *plainTable[*T], key string, putOff *[]unhashed[T]) *T {
	t := of.on(x.b)
	existed := t.find(key) != nil
	v := t.unshown(at, key) // the version that this log entry has already made, if any
	if v == nil {
		// This is the first change in this log entry. The new version and its value share one allocation.
		both := new(struct {
			link  version[*T]
			value T
		})
		both.link.stamp, both.link.value = at, &both.value
		v = &both.link
		t.link(key, v)
	}
	r := t.find(key)
	// A record in putOff has the zero Sum. So has a record that this call has just made, which is not listed yet.
	isListed := existed && r.sum == (Sum{})
	if !isListed {
		x.account(r.sum, Sum{}) // takes the record out of the digest
		r.sum = Sum{}
		*putOff = append(*putOff, unhashed[T]{x.b, r})
	}
	return v.value
}

// hashPutOff brings the digest up to date.
func (s *State) hashPutOff() {
	hashAll(s, &s.unhashedLoops, (*encoder).loop)
	hashAll(s, &s.unhashedUsage, (*encoder).usage)
	s.lastSeries = openSeries{}
}

func hashAll[T any](s *State, putOff *[]unhashed[T], hash func(*encoder, string, *T) Sum) {
	for _, u := range *putOff {
		u.record.sum = hash(&s.enc, u.b.name, u.record.newest())
		u.b.sum, s.sum = u.b.sum.plus(u.record.sum), s.sum.plus(u.record.sum)
	}
	clear(*putOff)
	*putOff = (*putOff)[:0]
}

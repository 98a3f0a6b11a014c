package state

// IsSkipped tells whether a ref names a number below the first one that its key has had. Once a board has removed a key, new
// keys begin above the versions and generations of that one. If the board no longer has the first number, it says false.
func (x *Txn) IsSkipped(ref Ref) bool {
	if citesSkippedNumbers(x) {
		return false
	}
	if k := x.Before(ref.Key); ref.Kind == RefKey && k != nil {
		return k.versions[0].First && ref.Number < k.versions[0].Version
	}
	stored := x.b.storedLease(ref.Key)
	if ref.Kind != RefLease || stored.now == nil {
		return false
	}
	rec := leaseStates(stored, "")
	first := rec.all()[0].lease()
	if first.Attempts == 0 && len(first.Previous) == 0 { // it has the number that its first grant is to exceed
		return first.First && ref.Number <= first.Generation
	}
	return first.First && ref.Number < first.Generation
}

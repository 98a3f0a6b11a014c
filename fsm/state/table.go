package state

import (
	"math/bits"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	boardpb "raftboard/fsm/pb"
)

// Each kind of record has a table. This file describes a table generically, so that commits, snapshots and forks can
// treat all of them alike. table_list.go has the list.

// tableSet has one bit for each table, by its position in the list.
type tableSet uint64

// maxTables may rise to 64, the bits of a tableSet. But each time a board is published to readers, this many indexes are copied.
const maxTables = 52

// each visits the tables of the set in the order of the list.
func (s tableSet) each(visit func(anyTable)) {
	for ; s != 0; s &= s - 1 {
		visit(tables[bits.TrailingZeros64(uint64(s))])
	}
}

// table names one kind of record. A board stores values of type V, and a Txn stages values of type S. The descriptor is filled in
// by the list of tables, and not where each table is declared. Its functions use the table's variable, and Go does not let a
// variable's initializer mention such functions.
type table[V, S any] struct{ descriptor }

// plainTable is a table whose staged and stored values have the same type.
type plainTable[V any] = table[V, V]

// descriptor says how a table takes part in commits, snapshots and forks.
type descriptor struct {
	position int
	fields   []protoreflect.Name // the fields of SnapshotRecord's oneof, called its arms, that load takes
	commit   func(x *Txn, at uint64)
	export   func(p *published, out *exporter) bool
	load     func(s *State, b *board, r *boardpb.SnapshotRecord) Sum
	fork     func(f *forking) // nil: a fork starts with this table empty

	hash func(e *encoder, r *boardpb.SnapshotRecord) Sum // of one exported record; plain and withValues set it
}

// anyTable is a table for the code that walks the list.
type anyTable interface {
	describe() *descriptor
	create(s *State) (records any)
	newStaged() interface{ reset() }
	publish(b *board)
}

func (t *table[V, S]) describe() *descriptor           { return &t.descriptor }
func (t *table[V, S]) create(s *State) any             { return &Table[V]{tableHost: s.tableHost} }
func (t *table[V, S]) newStaged() interface{ reset() } { return new(staged[S]) }
func (t *table[V, S]) publish(b *board)                { b.indexes[t.position] = t.on(b).publish() }

// on returns the table's committed records on a board.
func (t *table[V, S]) on(b *board) *Table[V] { return b.tables[t.position].(*Table[V]) }

// staged returns the changes that a Txn has staged for the table.
func (t *table[V, S]) staged(x *Txn) *staged[S] { return x.staged[t.position].(*staged[S]) }

// in returns the table's records that a View shows.
func (t *table[V, S]) in(p *published) Index[V] {
	index, _ := p.indexes[t.position].(Index[V]) // the implicit default board has none
	return index
}

// put stages a value. If drop is set, it stages the removal of the record instead.
func (t *table[V, S]) put(x *Txn, key string, v S, drop bool) {
	x.changed |= 1 << t.position
	t.staged(x).put(key, v, drop)
}

// all calls each for the values that a View shows, until each returns false. It tells whether it got through all of them.
func (t *table[V, S]) all(p *published, each func(V) bool) bool {
	ok := true
	t.in(p).ascend("", p.at, func(_ string, v V) bool { ok = each(v); return ok })
	return ok
}

// walk visits the records of a board that is being forked. It counts each record as work, so that the fork can be spread over
// many log entries.
func (t *table[V, S]) walk(b *Board, each func(V) bool) {
	t.all(b.published, func(v V) bool {
		b.meter.spend(1)
		return each(v)
	})
}

// custom describes a table whose values are not single snapshot records.
func (t *table[V, S]) custom(d descriptor, fields ...protoreflect.Name) anyTable {
	t.descriptor, t.fields = d, fields
	return t
}

// plain describes a table with one snapshot record for each key. If d has a commit or a load function, that takes the place of
// the usual one, for example to keep a derived index.
func plain[V proto.Message](t *plainTable[V], field protoreflect.Name, key func(V) string, hash func(*encoder, string, V) Sum, d descriptor) anyTable {
	arm := recordArms.Fields().ByName(field)
	if d.commit == nil {
		d.commit = func(x *Txn, at uint64) { commitPlain(x, at, t, hash) }
	}
	if d.load == nil {
		d.load = func(s *State, b *board, r *boardpb.SnapshotRecord) Sum {
			v := r.ProtoReflect().Get(arm).Message().Interface().(V)
			sum := hash(&s.enc, b.name, v)
			t.on(b).put(0, key(v), v, sum)
			return sum
		}
	}
	if hash != nil {
		d.hash = func(e *encoder, r *boardpb.SnapshotRecord) Sum {
			return hash(e, r.Board, r.ProtoReflect().Get(arm).Message().Interface().(V))
		}
	}
	d.export = func(p *published, out *exporter) bool {
		return t.all(p, func(v V) bool { return out.put(recordOf(arm, v)) })
	}
	return t.custom(d, field)
}

// withValues is like plain, for a table whose records may have their values in the store of large values. whole turns a stored
// record into the message for a snapshot, with its value. d must have a commit and a load.
func withValues[V any, M proto.Message](t *plainTable[V], field protoreflect.Name, whole func(V) M, hash func(*encoder, string, M) Sum, d descriptor) anyTable {
	arm := recordArms.Fields().ByName(field)
	d.hash = func(e *encoder, r *boardpb.SnapshotRecord) Sum {
		return hash(e, r.Board, r.ProtoReflect().Get(arm).Message().Interface().(M))
	}
	d.export = func(p *published, out *exporter) bool {
		return t.all(p, func(v V) bool { return out.put(recordOf(arm, whole(v))) })
	}
	return t.custom(d, field)
}

// constant: the kinds of snapshot record.
var recordArms = new(boardpb.SnapshotRecord).ProtoReflect().Descriptor().Oneofs().ByName("record")

func recordOf(arm protoreflect.FieldDescriptor, v proto.Message) *boardpb.SnapshotRecord {
	r := new(boardpb.SnapshotRecord)
	r.ProtoReflect().Set(arm, protoreflect.ValueOfMessage(v.ProtoReflect()))
	return r
}

func byNumber[V any](number func(V) uint64) func(V) string {
	return func(v V) string { return numberKey(number(v)) }
}

// listTables gives each table its position, and indexes the tables by the records that they load.
func listTables(list ...anyTable) ([]anyTable, map[protoreflect.FieldDescriptor]*descriptor) {
	if len(list) > maxTables {
		panic("state: raise maxTables to the number of tables in table_list.go")
	}
	byArm := map[protoreflect.FieldDescriptor]*descriptor{}
	for i, t := range list {
		d := t.describe()
		d.position = i
		for _, field := range d.fields {
			byArm[recordArms.Fields().ByName(field)] = d
		}
	}
	return list, byArm
}

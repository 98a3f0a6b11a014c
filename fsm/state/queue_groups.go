package state

import boardpb "raftboard/fsm/pb"

var groupRuleTable = new(plainTable[*boardpb.GroupRule]) // constant: by id

func groupRuleRecords() anyTable {
	return plain(groupRuleTable, "group_rule", (*boardpb.GroupRule).GetId, (*encoder).groupRule, descriptor{})
}

func (e *encoder) groupRule(board string, v *boardpb.GroupRule) Sum {
	e.start('2', board)
	e.message(v, nil)
	return e.sum()
}

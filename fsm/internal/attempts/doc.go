// Package attempts has the rules for what workers tell about their attempts, from feature level 4 on.
//
// It stores reports, and decides when a worker must leave an item to others or back off. The board makes these
// decisions, and not each client, because only the board knows who else serves a queue and how they fare.
package attempts

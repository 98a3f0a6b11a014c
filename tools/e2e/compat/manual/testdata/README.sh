# The first block builds and tests the tree, and the second installs it and starts a node.
raftboard dev --any-key >node.log 2>&1 & dev_pid=$!
until raftboard list >/dev/null 2>&1; do sleep 0.1; done
. ./3.sh
test "$(python 1.py)" = 3
test "$(node 1.mjs)" = HELLO
. ./4.sh
. ./5.sh

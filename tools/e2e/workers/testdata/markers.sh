#!/bin/sh
# Writes markers, which are the words that begin with zq, through the command line, plain HTTP and a model's tools.
# It prints the records that the customer's patterns do not cover.
set -eu
rb() { raftboard "$@" >&2; }
number_of() { sed -E 's/.*"(message|version)":([0-9]+).*/\2/'; }
long=$(seq 600 | tr '\n' ' ') # a value of over 1 KiB goes into the file of values

# Keys
echo zqshfilebytes >"$HOME/zqshfilename.txt"
rb append findings/acme/sh zqshappended --text --summary zqshsummary --source zqshsource --attach "$HOME/zqshfilename.txt"
rb append findings/acme/sh "$long zqshlarge" --text
rb invalidate findings/acme/sh@1 --reason zqshinvalidation
rb set notes/acme/sh zqshreplaced --text
rb set notes/acme/sh zqshdeleted --text --if-version 1
rb set notes/acme/sh zqshrefused --text --if-version 1 && exit 1
rb delete notes/acme/sh --yes
rb append findings/shared 'stays before' --text
rb append findings/shared "$long zqshmistake" --text --summary zqshmistakesummary
rb append findings/shared 'stays after' --text
echo findings/shared@2

# Items
rb post claims/acme/sh/done zqshinput --text
rb work claims/acme/sh/done --until-empty -- sh -c 'raftboard step plan -- echo zqshstep >&2; echo zqshlog >&2
  raftboard emit zqshpiece --text; raftboard progress zqshprogress; echo zqshoutput >"$RAFTBOARD_OUT/out.txt"; echo zqshresult'
rb retry claims/acme/sh/done --status done --note zqshnote
rb post claims/acme/sh/parked zqsheditedaway --text
rb edit claims/acme/sh/parked --value zqshedited --text --reason zqsheditreason
rb work claims/acme/sh/parked --until-empty --max-attempts 1 -- sh -c 'raftboard step plan -- echo zqshkeptstep; echo zqshfailure >&2; exit 1' && exit 1
rb post claims/acme/sh/cancelled zqshunwanted --text
rb cancel claims/acme/sh/cancelled --reason zqshcancelreason
rb post claims/acme/sh/parent 1
rb run --claim claims/acme/sh/parent -- sh -c 'raftboard post claims/acme/sh/question zqshquestion --text --ask ann
  raftboard step ask --wait-for claims/acme/sh/question' || true
rb answer claims/acme/sh/question zqshanswer --text

# Messages, files and phases
echo "msg:$(raftboard transcript post '!propose #zqshtopic zqshmessage' --label zqshlabel -o json | number_of)"
echo "msg:$(raftboard send human zqshasked -o json | number_of)"
rb files create /shared_memory/acme.md 'zqshfirstdraft'
rb files str-replace /shared_memory/acme.md zqshfirstdraft zqshseconddraft
echo file:/shared_memory/acme.md
rb phase define acme
rb phase write acme '{"zqshphasekey":"zqshphasedata"}' --read 0
rb phase resolve acme '{"zqshphasekey":"zqshdisputed"}' --read 0 --seen 1 --strategy escalate || true
echo phase:acme

# HTTP
call() { route=$1 && shift && curl -sS --fail-with-body --cacert "$CACERT" -H "Authorization: Bearer $TOKEN" -H 'Raftboard-Agent: a' "$BOARD/$route" "$@"; }
handle() { sed -E 's/.*"lease":"([^"]+)".*/\1/'; }
call 'append/findings/acme/http?summary=zqhttpsummary' -H 'Idempotency-Key: first' -d '"zqhttpappended"' >&2
call txn -d '{"ops":[{"set":{"key":"notes/acme/http","value":"zqhttptxn"}}]}' >&2
call items -d '{"key":"claims/acme/http","value":"zqhttpinput"}' >&2
lease=$(call claims -d '{"key":"claims/acme/http"}' | handle)
call "claims/$lease/release" -d '{"reason":"zqhttpreleased","retry_after_ms":1}' >&2
lease=$(call claims -d '{"key":"claims/acme/http","wait_ms":10000}' | handle)
call "claims/$lease/emit" -d '{"pieces":[{"value":"zqhttppiece"}]}' >&2
call "claims/$lease/complete" -d '{"result":"zqhttpresult","results_key":"results/ann/http"}' >&2

# A model's tools
call tools/bb_append -d '{"key":"findings/acme/tool","content":"zqtoolappended","summary":"zqtoolsummary"}' >&2
call tools/bb_post -d '{"items":[{"key":"claims/acme/tool","text":"zqtoolinput"}]}' >&2
call tools/mem_create -d '{"path":"/shared_memory/tool.md","file_text":"zqtoolfile"}' >&2
echo file:/shared_memory/tool.md

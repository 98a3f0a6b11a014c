# Turns cmd/raftboard/REFERENCE.md into the manual page raftboard(1). The variables version and date go into its footer.

function replace(text, old, new,    at, done) {
  while ((at = index(text, old))) {
    done = done substr(text, 1, at - 1) new
    text = substr(text, at + length(old))
  }
  return done text
}

# literal keeps roff from reading a request, an escape or a typographic character into text that people copy.
function literal(text) {
  text = replace(replace(replace(text, "\\", "\\e"), "-", "\\-"), "'", "\\(aq")
  return "\\&" replace(replace(replace(text, "~", "\\(ti"), "^", "\\(ha"), "…", "...")
}

# prose drops the targets of links, and sets code in bold.
function prose(text) {
  while (match(text, /\[[a-z-]+\]\(#[a-z-]+\)/))
    text = substr(text, 1, RSTART - 1) substr(text, RSTART + 1, index(substr(text, RSTART), "]") - 2) substr(text, RSTART + RLENGTH)
  text = literal(text)
  while (match(text, /`/))
    text = substr(text, 1, RSTART - 1) ((in_code = !in_code) ? "\\fB" : "\\fR") substr(text, RSTART + 1)
  return text
}

BEGIN {
  print ".TH RAFTBOARD 1 " date " \"raftboard " version "\" \"User Commands\"\n.nh\n.ad l"
  print ".SH NAME\nraftboard \\- shared board for agents and workers on different machines"
  print ".SH SYNOPSIS\n.B raftboard\n.I COMMAND\n.RI [ FLAGS ]"
  print ".SH DESCRIPTION\nThe examples assume a new \\fBraftboard dev\\fR."
}
/^\|-/ { begun = 1; next } # what comes before the table of commands is about the Markdown file
!begun { next }
/^```/ { print ((in_example = !in_example) ? ".IP\n.EX" : ".EE"); next }
in_example { print literal($0); next }
/^\| / { split($0, cell, / *\| */); print ".TP\n" prose(cell[2]) "\n" prose(cell[3]); next }
/^## / { print ".SH " literal(toupper(substr($0, 4))); next }
/^### / { print ".SS " literal(substr($0, 5)); next }
/^- `[^`]*`: / { at = index($0, "`: "); print ".TP\n" prose(substr($0, 3, at - 2)) "\n" prose(substr($0, at + 3)); in_list = 1; next }
/^$/ { print ".PP"; in_list = 0; next }
/^  / { sub(/^ +/, ""); print prose($0); next }
{ if (in_list) print ".PP"; in_list = 0; print prose($0) }
END { print ".SH SEE ALSO\nThe manual begins at /usr/share/doc/raftboard/README.md." }

# Edits to the command-line scripts of this release and of earlier ones. Each needs a reason.

# A new cluster is at the highest level that its binary knows.
s/^stdout '^FEATURE LEVEL 2\$'$/stdout '^FEATURE LEVEL [3-9]$'/
s/^stdout '"level":2,/stdout '"level":[3-9],/

# A new board takes nested keys under facts and claims, so the refused keys lie elsewhere.
s|^exits 7 raftboard append facts/a/b |exits 7 raftboard append questions/a/b |
s|^\(exits 7 raftboard post --from paths.txt --key\) 'claims/{line}'|\1 'jobs/{line}'|
s|paths.txt, line 2: claims/net/http.go is in no|paths.txt, line 1: jobs/go.mod is in no|
s|^exits 7 raftboard append facts/pricing/eu 1$|exits 7 raftboard append questions/pricing/eu 1|
/^stderr '''facts\/\\\*'' covers one level/d

# A new board takes values of 512 KiB.
s/\(claims\/x-large '"yes | head -c\) 70000"/\1 400000"/

# This script reads a node's own files with the old binary, which can do so only while the level is held.
/^serve 'serving' --data-dir d .* --tls-cert n1.crt /s/$/ --max-feature-level 2/

# Codex passes on only the variables that its configuration names, and unattended it uses only tools that are approved.
s/\(env_vars = \\\["RAFTBOARD_TOKEN"\)\\\]\$'$/\1[],]'/
s/^cmp stdout codex.toml$/stdout '^\\[mcp_servers.raftboard\\]\\nurl = "https:..n1:8972.mcp.board=default\&toolsets=phases"\\nbearer_token_env_var = "RAFTBOARD_TOKEN"\\nhttp_headers.Raftboard-Agent = "scout"$'/

# Without --url, the hook now calls the bridge.
s|^exits 2 raftboard mcp config claude-code --hook$|& --url https://n1:8972|

# Edits to the Python tests of this release and earlier ones, when they run on the package of this tree. Each needs a reason.

# Since 0.5.0 output that cannot be stored stays on the machine, so that its job need not run again. Nothing else may stay.
/^def jobs(/,/^$/s/assert not list(jobs.iterdir())/assert all(path.name.startswith("raftboard-kept-") for path in jobs.iterdir())/

# For the same reason, a cluster without a store postpones such an item instead of parking it. The worker must still raise Stuck.
/^def test_a_cluster_without_a_store_parks/,/^def /s/\[row.status == "parked" for row in rows(board).values()\] == \[True, True\]/[row["attempts"] for row in board.claims(state="free")] == [0, 0]/

# Since 0.5.0 files of one name from different directories are accepted. The same file twice still collides.
s/(\[small, file("other\/small")\], "collides")/([small, small], "collides")/

# Edits to the Python tests of this release and earlier ones, when they run on the package of this tree. Each needs a reason.

# Without a store, 0.5.0 ended until_empty at the first output, which broke programs of 0.4.0. Now each job runs once.
/^def test_a_worker_runs_one_job_until_the_cluster_has_a_store/,/^def /s/files\/out"))) == 2/files\/out"))) == 3/

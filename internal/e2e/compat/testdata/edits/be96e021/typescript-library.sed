# Edits to the TypeScript tests of this release, when they run on the package of this tree. Each needs a reason.

# A first attempt no longer reads its steps, so no connection is busy when they begin. The test counts when they are stored.
s/job\.step("s" + i, sockets)/job.step("s" + i, () => i).then(sockets)/

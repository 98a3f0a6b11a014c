# Edits to the Python tests of this release. Each needs a reason.

# A client whose node is gone tries to give its leases back for a minute. Its warning would fail a later test that expects none.
/^forget_environment()$/a\
@pytest.fixture(autouse=True)\
def cancel_cleanups():\
    yield\
    for cleanup in raftboard._engine.engine().cleanups.copy():\
        cleanup.cancel()

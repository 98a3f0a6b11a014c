# Edits to the Python tests of this release and earlier ones, when they run on the package of this tree. Each needs a reason.

# Since 0.4.0 a client sends the log of a failed attempt by itself. The test counts only the requests of its own calls.
s/match\[1\] != b"\/ended"/match[1] not in (b"\/ended", b"\/report")/

# Since 0.4.0 the store ranks by a query, so it does not warn that it ignores one. It finds the same items.
/^def test_an_index_and_a_query_are_ignored/,/^$/{
/pytest.warns(UserWarning, match="ignores query")/d
s/^        assert/    assert/
}

# Edits to the Python tests of this release and earlier ones, when they run on the package of this tree. Each needs a reason.

# Since 0.3.0 the advice names board.retry. The error's class and code are the same.
s/match="unpark claims\/a"/match="put claims\/a back"/

# The store refused a query as not implemented, and now implements it.
/pytest.raises(NotImplementedError, match="semantic")/d
s/^        \(store.search(("a",), query="cats")\)$/    assert \1 == []/

# Since 0.3.0, whose tests demand it, a result that is too large parks its item at once instead of being paid for again.
/^def test_a_worker_parks_an_item_that_keeps_failing/,/^$/s/\["attempts"\] == 2/["attempts"] == (1 if reason == "too_large" else 2)/

# Edits to the Python tests of this release and earlier ones. Each needs a reason.

# Large values no longer fill the memory budget, so these tests fill it with small ones.
/^def test_a_list_beyond_the_memory_budget_posts_nothing/,/^def /{
s/memory_budget=64MiB/memory_budget=2MiB/
s/"x" \* 500_000) for n in range(140)/"x" * 1000) for n in range(5000)/
}
/^def test_an_output_beyond_the_memory_budget_uses_no_attempt/,/^def /s/"x" \* 500_000) for n in range(6)/"x" * 1000) for n in range(1000)/

"""A seeded search for violations of the invariant of `claim_*_batch`.

A batch has the same result as single claims of its distinct keys:

- The block gets the first item of each new key, in the order of the input.
- Each new message's effect is committed exactly once, with its marker. Only a purge of that marker allows a repeat.
- A batch that fails or is killed leaves nothing.
- Every kind of package locks markers in the order of their stored values, so batches do not deadlock on them.

The slow tier runs four seeds. For a long run:

    INBOXGEN_TEST_BATCH_SEEDS=0-99 pytest -s tests/runtime/caller/batch_search

A failure names its seed. The seed decides the whole of a program, but not how the processes of a race interleave.
"""

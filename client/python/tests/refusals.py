"""Lets a test look at a refusal as a value."""

import pytest

import raftboard


def refused(call, *arguments, **options):
    with pytest.raises(raftboard.Refused) as raised:
        call(*arguments, **options)
    return raised.value


def not_granted(block):
    with pytest.raises(raftboard.NotGranted) as raised, block:
        pytest.fail("the block ran")
    return raised.value

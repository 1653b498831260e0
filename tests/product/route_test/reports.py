"""Read the report of a route test that must fail."""

import re

import pytest


def report_of(check, *arguments, **options):
    with pytest.raises(AssertionError, match="schedules failed") as raised:
        check(*arguments, **options)
    return str(raised.value)


def findings(report):
    return set(re.findall(r"^([A-Z ]+) \[(.+?)\]", report, re.MULTILINE))

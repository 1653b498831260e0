"""Structural validation: converts pydantic errors to diagnostics.

Invalid values are removed so that the semantic rules can check the rest of the spec in the same run.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from typing import Any

from pydantic import ValidationError
from pydantic_core import ErrorDetails

from inboxgen.spec import shape
from inboxgen.spec.formats import FORMATS
from inboxgen.spec.hints.examples import missing_key_fix, suggest_syntax
from inboxgen.spec.hints.fixes import Fixes, truncate, yaml_spelling
from inboxgen.spec.report import Loc, Report

_TAGS = (shape.TEXT, shape.LIST, shape.MAP, shape.BOOLEAN)
_EXPECTED_TYPES = {
    "string_type": "a string",
    "int_type": "an integer",
    "bool_type": "true or false",
    "list_type": "a list",
    "dict_type": "a mapping",
    "model_type": "a mapping",
    "model_attributes_type": "a mapping",
}
_INVALID_CHOICE_REASONS = {
    (
        "carries",
        "delta",
    ): "a delta that arrives late would be skipped and lost; `ignore_older` requires the full state",
}


def check(data: dict[str, Any], report: Report) -> shape.Spec:
    """Report invalid values, remove them from `data` in place, and return the remaining spec."""
    _reject_nulls(data, (), report)
    try:
        return shape.Spec.model_validate(data)
    except ValidationError as error:
        problems = error.errors(include_url=False)
        _remove(_report_problems(problems, data, report), data, report)
    while True:
        try:
            return shape.PartialSpec.model_validate(data)
        except ValidationError as error:
            _remove({_invalid_part(problem) for problem in error.errors(include_url=False)}, data, report)


def _reject_nulls(value: Any, loc: Loc, report: Report) -> None:
    """Report null values. A key without a value is an error, not a request for the default."""
    children: Iterable[tuple[str | int, Any]] = ()
    if isinstance(value, dict):
        children = tuple(value.items())
    elif isinstance(value, list):
        children = tuple(enumerate(value))
    for step, child in children:
        child_loc = (*loc, step)
        if child is None and loc[:1] == ("messages",) and _is_rest_of_type(step, value):
            continue
        if child is None:
            named = f"`{step}:`" if isinstance(step, str) else f"an item of `{_last_key(child_loc)}`"
            form = suggest_syntax(child_loc) if isinstance(step, str) else ""
            is_needed = child_loc[0] == "key" or child_loc[:2] in (("seed", "processed"), ("seed", "key"))
            alternative = "" if is_needed else ", or remove the line"
            report.key(child_loc, "E204", f"{named} has no value", fix=f"{form or 'add a value'}{alternative}")
            report.invalid_parts.add(child_loc)
        else:
            _reject_nulls(child, child_loc, report)
    if isinstance(value, dict):
        for step in [step for step, child in value.items() if child is None]:
            del value[step]


def _is_rest_of_type(step: str | int, parent: Any) -> bool:
    """Detect the `2)` of `{amount: decimal(18, 2)}`, whose first half gets the error."""
    if not re.fullmatch(r"[0-9]+\)\??", str(step)):
        return False
    return any(re.fullmatch(r"(?i)(decimal|numeric)\([0-9]+", str(sibling)) for sibling in parent.values())


def _error_location(problem: ErrorDetails) -> tuple[Loc, bool]:
    """Return the error's path in the spec, and whether it refers to the key instead of the value."""
    loc = tuple(step for step in problem["loc"] if step not in _TAGS)
    if loc and loc[-1] == "[key]":
        return loc[:-1], True
    return loc, False


def _invalid_part(problem: ErrorDetails) -> Loc:
    """Return the path of an invalid value, or of a mapping that lacks a required key."""
    loc, _ = _error_location(problem)
    return loc[:-1] if problem["type"] == "missing" else loc


def _remove(locs: set[Loc], data: dict[str, Any], report: Report) -> None:
    # Delete in reverse order so that the remaining paths and list indexes stay valid.
    for loc in sorted(locs, key=lambda loc: [(isinstance(step, int), step) for step in loc], reverse=True):
        if not loc:
            continue
        report.invalid_parts.add(loc)
        parent: Any = data
        for step in loc[:-1]:
            parent = parent[step]
        del parent[loc[-1]]


def _report_problems(problems: list[ErrorDetails], data: dict[str, Any], report: Report) -> set[Loc]:
    """Convert pydantic's errors to diagnostics, and return the paths of the invalid parts."""
    fixes = Fixes(data, report)
    invalid: set[Loc] = set()
    restructured: set[Loc] = set()
    # Missing keys come last, because the fix of another problem may supply them.
    for problem in sorted(problems, key=lambda problem: problem["type"] == "missing"):
        loc, _ = _error_location(problem)
        if any(loc[:length] in restructured for length in range(len(loc))):
            continue
        if found := fixes.for_structure_around(loc):
            whole, fix = found
            report.key(whole, "E203", f"`{whole[-1]}` cannot be written in this form", fix=fix)
            restructured.add(whole)
        else:
            _report_problem(problem, report, fixes)
            invalid.add(_invalid_part(problem))
        # A setting that a fix supplies must not get a second error, for being absent.
        report.invalid_parts |= fixes.supplied_settings()
    return invalid | restructured


def _report_problem(problem: ErrorDetails, report: Report, fixes: Fixes) -> None:
    """Convert one pydantic error to a diagnostic."""
    loc, is_key = _error_location(problem)
    kind = problem["type"]
    value = problem.get("input")
    context: dict[str, Any] = problem.get("ctx", {})
    if value is None and loc in report.invalid_parts:
        return
    if kind == "extra_forbidden":
        report.key(loc, "E201", f"unknown key `{loc[-1]}`", fix=fixes.for_unknown_key(loc, value))
    elif kind == "missing":
        if loc not in report.invalid_parts:
            fix = missing_key_fix(loc, report.path)
            report.key(loc[:-1], "E202", f"required key `{loc[-1]}` is missing", fix=fix)
    elif kind == "choice":
        what = f"`{truncate(yaml_spelling(value))}` is not a valid value for `{_last_key(loc)}`"
        why = _INVALID_CHOICE_REASONS.get((_last_key(loc), yaml_spelling(value)), "")
        report.value(loc, "E205", what, why, fixes.for_choice(loc, value))
    elif kind == "string_pattern_mismatch":
        value_format = FORMATS[context["pattern"]]
        report_at = report.key if is_key else report.value
        setting = _last_key(loc[:-1] if is_key else loc)
        what = f"`{truncate(value)}` in `{setting}` is not {value_format.what}"
        fix = value_format.fix if is_key else fixes.for_format(loc, str(value), value_format)
        report_at(loc, value_format.code, what, value_format.why, fix)
    elif kind in ("too_short", "string_too_short"):
        if report.is_invalid(*loc):  # It is empty only because its invalid entries were removed.
            return
        fix = "add at least one entry" if kind == "too_short" else "add a value"
        report.value(loc, "E211", f"{_describe_location(loc)} is empty", fix=fix)
    elif kind in ("greater_than_equal", "less_than_equal"):
        limit = f"at least {context['ge']}" if "ge" in context else f"at most {context['le']}"
        what = f"`{truncate(value)}` is out of range for {_describe_location(loc)}"
        report.value(loc, "E210", what, fix=f"use a value of {limit}")
    else:
        expected = _EXPECTED_TYPES.get(kind, problem["msg"])
        what = f"{_describe_location(loc)} must be {expected}, got {_describe_value(value)}"
        report.value(loc, "E203", what, fix=fixes.for_type(loc, value, expected))


def _last_key(loc: Loc) -> str:
    """Return the last mapping key in the path `loc`."""
    return next((step for step in reversed(loc) if isinstance(step, str)), "")


def _describe_location(loc: Loc) -> str:
    item = "an item of " if loc and isinstance(loc[-1], int) else ""
    return f"{item}`{_last_key(loc)}`" if _last_key(loc) else "the spec"


def _describe_value(value: Any) -> str:
    names: Mapping[type, str] = {dict: "a mapping", list: "a list"}
    if isinstance(value, str):
        return f"the string `{truncate(value)}`"
    if isinstance(value, bool):
        return f"the boolean {yaml_spelling(value)}"
    if isinstance(value, (int, float)):
        return f"the number {truncate(value)}"
    return names.get(type(value), "an unsupported value")

"""The pipeline from a template to formatted text.

template -> sync variant (with `api: sync`) -> Jinja -> ruff -> black -> file

A template is async Python 3.11, and sync_variant.py says how it gets a sync variant. It passes settings to the runtime
as keyword arguments, and omits those that have their default value.

Imports:

- List every import unconditionally, even of modules that this spec does not generate. ruff removes the unused ones, and
  merges and sorts the rest. Only the remaining ones cause a module to be copied.
- Name `_core` only in `from ... import` statements, which `runtime: library` redirects, and never in a user-owned file.
- A re-export survives if it is in `__all__` or written `X as X`. A side-effect import needs a `noqa` for F401.
- An import is not pruned if the module defines the same name. Where users' names are at the top level, import only the
  names that spec/reserved.py lists, or import the module (`import typing`).
- `from .messages import {{ names }}` is a syntax error for an empty list. Loop, with one import per line.

Type parameters:

- Write `Generator[X, Any, Any]` and `AsyncGenerator[X, Any]`. mypy 1.9 requires every argument, and ruff's UP043
  removes a trailing `None` for Python 3.13. The runtime is excluded from the user's ruff, so it has `None`.
- Make type variables private, as in `_T = TypeVar("_T")`. For Python 3.12 and later, ruff rewrites their uses to `[T]`,
  and deletes the unused declarations. Write an alias as a plain assignment, without `TypeAlias`.

Layout:

- Leave two blank lines before each top-level definition. Definitions are cached separately, split at those lines.
- Insert users' text with the filters `py`, `py_block` and `py_doc`.
- black wraps no comments, docstrings or strings. Pass a sentence whose length depends on the spec through `py_sentence`
  in a string, or `py_wrap` in a module's docstring.
"""

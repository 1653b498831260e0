"""The README's whole spec, and its variant in which the application commits."""

from tests.support.pages import snippets

README_SPEC = snippets("../README.md", "yaml")[1]
CALLER_SPEC = README_SPEC.partition("messages:")[0] + "consumers: [credit]\ntransaction: caller\n"

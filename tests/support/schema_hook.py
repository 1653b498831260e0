"""Follow the warning about an inbox in a named schema, as a user does."""

import re


def printed_schema_hook(output):
    """Return the argument that the output asks for, or None."""
    found = re.search(r"`(include_object=[^`]*your_hook[^`]*)`", output)
    return found and found[1]


def add_schema_hook(env, argument):
    """Pass the argument in env.py. A hook that is there already takes the place of `your_hook`."""
    text = env.read_text()
    if own := re.search(r"include_object=(\w+|lambda .*)(?=,)", text):
        hook = own[1] if own[1].isidentifier() else f"({own[1]})"
        edited = text.replace(own[0], argument.replace("your_hook", hook))
    else:
        argument = argument.partition(" and your_hook(")[0]
        edited = text.replace("connection=connection,", f"connection=connection,\n{argument},\n")
    assert edited != text
    env.write_text(edited)

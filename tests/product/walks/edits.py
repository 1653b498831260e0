"""Random edits of a spec. Each changes the spec in place, or leaves it alone if it does not apply."""

import copy
import re

TABLE_NAMES = ["inbox", "markers", "processed_events", "Seen"]
BACKFILL = "main"
MAX_KEY_COLUMNS = 3


def add_extra_column(spec, random):
    spec["extra_columns"][_new_name("note", random)] = "string(50)"


def widen_extra_column(spec, random):
    if columns := spec["extra_columns"]:
        name = random.choice(list(columns))
        columns[name] = _widened(columns[name])


def remove_extra_column(spec, random):
    if columns := spec["extra_columns"]:
        del columns[random.choice(list(columns))]


def add_key_column(spec, random):
    if len(spec["key"]) < MAX_KEY_COLUMNS:
        column_type = random.choice(["ascii(40)", "string(40)"])
        spec["key"][_new_name("part", random)] = {"type": column_type, "backfill": BACKFILL}


def widen_key_column(spec, random):
    column = random.choice(list(spec["key"].values()))
    column["type"] = _widened(column["type"])


def rename_table(spec, random):
    old_name = spec.get("table", {"name": "inbox"})["name"]
    spec["table"] = {"name": random.choice([name for name in TABLE_NAMES if name != old_name]), "was": old_name}


def rename_column(spec, random):
    _toggle(spec["names"], *random.choice([("consumer", "handler"), ("received_at", "created_at")]))


def toggle_retention(spec, _random):
    _toggle(spec, "retention", "30d")


def toggle_uniqueness(spec, _random):
    _toggle(spec, "uniqueness", "alternate-key")


def toggle_dead_letters(spec, _random):
    _toggle(spec, "dead_letters", {"max_failures": 3})
    spec["runtime"] = "copy"


def toggle_runtime(spec, _random):
    if "dead_letters" not in spec:
        spec["runtime"] = "copy" if spec.get("runtime") == "none" else "none"


WEIGHTS = {
    add_extra_column: 3,
    widen_extra_column: 3,
    remove_extra_column: 3,
    add_key_column: 1,
    widen_key_column: 2,
    rename_table: 1,
    rename_column: 1,
    toggle_retention: 1,
    toggle_uniqueness: 1,
    toggle_dead_letters: 1,
    toggle_runtime: 1,
}


def edited(spec, random):
    """Return a different spec, and the names of the one or two edits that made it."""
    while True:
        result, names = copy.deepcopy(spec), []
        for edit in random.choices(list(WEIGHTS), list(WEIGHTS.values()), k=random.choice([1, 1, 2])):
            before = copy.deepcopy(result)
            edit(result, random)
            if result != before:
                names.append(edit.__name__)
        if result != spec:
            return result, names


def _new_name(prefix, random):
    return f"{prefix}_{random.randrange(10**6)}"


def _widened(column_type):
    return re.sub(r"\d+", lambda length: str(int(length[0]) + 10), column_type)


def _toggle(settings, name, value):
    if settings.pop(name, None) is None:
        settings[name] = value

"""The Alembic environment that a first run can create from templates/alembic/."""

from dataclasses import dataclass
from pathlib import PurePosixPath

from inboxgen.model import Api, FileKind, Inbox, RenderedFile
from inboxgen.targets.rendering.render import render

INI = "alembic.ini"
SCRIPT_FOLDER = "migrations"

TEMPLATES = {
    INI: "alembic/alembic.ini.j2",
    f"{SCRIPT_FOLDER}/env.py": "alembic/env.py.j2",
    f"{SCRIPT_FOLDER}/script.py.mako": "alembic/script.py.mako.j2",
}


@dataclass(frozen=True, slots=True)
class AlembicContext:
    """The context of all three templates. `import_root` is the directory to add to `sys.path`, in ini syntax."""

    import_root: str
    is_async: bool
    import_suffices: bool


def needs_wrapper(inbox: Inbox) -> bool:
    """Return whether only `with_inbox` keeps autogenerate from dropping columns that the model lacks."""
    return inbox.standalone and bool(inbox.table.was)


def import_suffices(inbox: Inbox) -> bool:
    """Return whether env.py only has to import the models."""
    return bool(inbox.app_metadata) and not needs_wrapper(inbox)


def search_path(folder: str) -> str:
    """Return the `prepend_sys_path` for a directory that is relative to alembic.ini."""
    return "/".join(("%(here)s", *PurePosixPath(folder).parts))


def init_files(inbox: Inbox) -> tuple[RenderedFile, ...]:
    """Render the environment. The version directory is created with the first revision."""
    context = AlembicContext(
        import_root=search_path(str(inbox.import_root)),
        is_async=inbox.api is Api.ASYNC,
        import_suffices=import_suffices(inbox),
    )
    return tuple(
        RenderedFile(path, render(template, context, inbox=inbox), FileKind.USER_OWNED)
        for path, template in TEMPLATES.items()
    )

"""Check quickly whether a tree is up to date, without loading YAML, SQLAlchemy or the templates."""

import re
from pathlib import PurePosixPath

from inboxgen.names import snake_case
from inboxgen.repository.generator import generator_hash
from inboxgen.repository.handlers import Signature, find_mismatch, signatures
from inboxgen.repository.lock.core_folder import foreign_modules
from inboxgen.repository.lock.file import Entry, Lock
from inboxgen.repository.lock.fingerprint import same_code
from inboxgen.repository.reading import read_text
from inboxgen.repository.revisions.env_script import ENV, mentions_package
from inboxgen.repository.revisions.generated_revisions import generated_change
from inboxgen.repository.tree import Presence, Repository
from inboxgen.spec.paths import parent_package

_REVISION = re.compile(r"""^revision\b[^=\n]*=\s*["']([^"']+)""", re.MULTILINE)
_DOWN_REVISION = re.compile(r"""^down_revision\b[^=\n]*=\s*["']([^"']+)""", re.MULTILINE)


def is_fresh(lock: Lock, source: str, repository: Repository) -> bool:
    """Return True if the spec, the generator and all recorded files are unchanged and the handlers are compatible.

    False means that a full comparison is needed. `source` is the hash of the spec file.
    """
    if lock.interrupted or lock.source != source or lock.generator != generator_hash():
        return False
    if _parent_package_changed(lock, repository):
        return False
    if any(foreign_modules({entry.path for entry in lock.entries}, repository)):
        return False
    expected = signatures(lock.spec_lines)
    return all(_unchanged(entry, expected.get(entry.path), repository) for entry in lock.entries) and not (
        _may_have_broken_history(lock, repository) or _may_lack_metadata(lock, repository)
    )


def recorded_settings(lock: Lock) -> dict[str, str]:
    """Return the values of the lock file's spec as text, by dotted key."""
    return {key: value.strip('"') for key, _, value in (line.partition("=") for line in lock.spec_lines)}


def _parent_package_changed(lock: Lock, repository: Repository) -> bool:
    """Return whether adding or deleting an `__init__.py` has changed the package's import name."""
    settings = recorded_settings(lock)
    if "layout.import_name" in settings:
        return False
    detected = parent_package(repository.locate(settings.get("package", "")), repository.root)
    return detected != settings.get("layout.parent_package", "")


def _unchanged(entry: Entry, signature: Signature | None, repository: Repository) -> bool:
    found = repository.read(repository.module(entry.path) if signature else entry.path)
    if entry.kind == "yours":
        return found.presence is Presence.FILE and not (
            signature and found.text and find_mismatch(found.text, signature)
        )
    return found.text is not None and same_code(entry.fingerprint, entry.path, found.text)


def _may_have_broken_history(lock: Lock, repository: Repository) -> bool:
    """Return whether a generated revision lacks its parent, or an unlisted file looks like one or shares its parent."""
    inbox_name = recorded_settings(lock).get("name", "")
    file_name = re.compile(rf"[0-9a-f]{{12}}_{re.escape(snake_case(inbox_name))}_")
    frozen = {PurePosixPath(entry.path) for entry in lock.entries if entry.kind == "frozen"}
    folders = {path.parent for path in frozen if path.suffix == ".py"}
    texts = {folder / name: text for folder in folders for name, text in repository.module_texts(str(folder)).items()}
    parents = {*_DOWN_REVISION.findall(texts[path]) for path in texts.keys() & frozen}
    for parent in parents:
        # The search for a substring is much faster than the pattern, and skips most files.
        if not any(parent in text and parent in _REVISION.findall(text) for text in texts.values()):
            return True  # It is missing, as after a cherry-pick, or is in another folder.
    return any(
        file_name.match(path.name)
        or generated_change(texts[path], inbox_name)
        or parents.intersection(_DOWN_REVISION.findall(texts[path]))
        for path in texts.keys() - frozen
    )


def _may_lack_metadata(lock: Lock, repository: Repository) -> bool:
    """Return whether env.py omits the package, or cannot be found without reading Alembic's configuration."""
    if "migrations.enabled=false" in lock.spec_lines:
        return False
    path = recorded_env_script(lock, repository)
    if path is None:
        return True
    generated = [PurePosixPath(entry.path) for entry in lock.entries if entry.kind == "derived"]
    module = next((file.parent.name for file in generated if file.name == "models.py"), "")
    # Only the full comparison knows whether a standalone package can do without its wrapper.
    import_suffices = "app_metadata" in recorded_settings(lock)
    text = read_text(repository.locate(path))
    return not mentions_package(text, module, import_suffices=import_suffices, needs_wrapper=lock.standalone)


def recorded_env_script(lock: Lock, repository: Repository) -> str | None:
    """Return the path of the env.py above the generated revisions. After a squash, there may be no such revision."""
    revisions = [entry.path for entry in lock.entries if entry.kind == "frozen" and entry.path.endswith(".py")]
    if not revisions or "migrations.enabled=false" in lock.spec_lines:
        return None
    folders = PurePosixPath(revisions[0]).parents
    return next((str(folder / ENV) for folder in folders if ENV in repository.names(str(folder))), None)

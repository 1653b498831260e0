"""The ways in which an application calls Alembic from Python.

Each command imports this module in a new process, so it must not import the generator, which loads slowly.
"""

import contextlib
import importlib
import io
import os
import sys
import traceback
from argparse import Namespace


def in_application(migrate, root, environment, arguments):
    """Call `migrate` in the application's folder, and return the exit code, the output and any traceback."""
    os.chdir(root)
    os.environ.update(environment)
    sys.path.insert(0, root)
    output = io.StringIO()
    try:
        with contextlib.redirect_stdout(output), contextlib.redirect_stderr(output):
            migrate(*arguments)
    except (Exception, SystemExit):
        return 1, output.getvalue(), traceback.format_exc()
    return 0, output.getvalue(), ""


def own_script(name, targets, overrides):
    importlib.import_module("migrate").run(name, targets, overrides)


def flask_migrate(name, targets, overrides):
    options = [word for override in overrides for word in ("-x", override)]
    app = importlib.import_module("app").app
    with app.app_context():
        app.cli.main(["db", *options, name, *targets], standalone_mode=False)


def flask_alembic(name, targets, overrides):
    module = importlib.import_module("app")
    alembic = module.alembic
    with module.app.app_context():
        if overrides:  # This is the documented equivalent of `-x`.
            alembic.config.cmd_opts = Namespace(x=overrides)
        if name == "check":
            assert all(changes.is_empty() for changes in alembic.produce_migrations().upgrade_ops_list)
        else:
            getattr(alembic, name)(*targets)

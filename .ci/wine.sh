# shellcheck shell=bash
# The functions with which .ci/run starts Windows CPython under Debian's Wine.

# conda-forge has no newer Python for Windows.
WINDOWS_PYTHON=3.14

# Copy the checkout to the new folder $1, and adapt the copy to that Python.
copy_checkout_for_windows() {
  mkdir "$1"
  tar --create --exclude=./.venv --exclude=./.git --exclude=__pycache__ . | tar --extract --directory "$1"
  python .ci/older_python.py "$1/inboxgen" "$1/tests"
  sed --in-place "s/^requires-python = .*/requires-python = \">=$WINDOWS_PYTHON\"/" "$1/pyproject.toml"
}

# Install Wine, and Python in the new prefix $1. Sets `windows_packages` to the folder for its packages.
install_windows_python() {
  export WINEPREFIX=$1 WINEDEBUG=-all LC_ALL=C.UTF-8
  export WINEPATH='C:\py;C:\py\Scripts;C:\py\Library\bin'
  # Wine would otherwise download Mono and Gecko, and write desktop menus.
  export WINEDLLOVERRIDES='mscoree=;mshtml=;winemenubuilder.exe='
  local home=$WINEPREFIX/drive_c/py packages=(binutils wine wine64) as_root=()
  windows_packages=$home/Lib/site-packages

  if ! dpkg --status "${packages[@]}" >/dev/null 2>&1; then
    ((EUID == 0)) || as_root=(sudo)
    "${as_root[@]}" apt-get update -qq
    "${as_root[@]}" apt-get install -qq --yes --no-install-recommends "${packages[@]}" >/dev/null
  fi
  wineboot --init
  wine winecfg -v win10
  # Each stat() would query the mount manager, which makes it several times slower.
  wineserver --wait
  WINEDLLOVERRIDES+=';mountmgr.sys='

  micromamba create --yes --quiet --prefix "$home" --platform win-64 \
    --override-channels --channel conda-forge "python=$WINDOWS_PYTHON"
  # A query of WMI crashes Wine 8.0. Python does without the module.
  rm "$home/DLLs/_wmi.pyd"
  cat >"$windows_packages/sitecustomize.py" <<'PYTHON'
import _winapi, ast, builtins, types

del _winapi.CopyFile2  # Wine 8.0 lacks it too. Without it, shutil copies the file itself.
# These are new in Python 3.15.
builtins.frozendict = lambda items=(): types.MappingProxyType(dict(items))
ast.Import.is_lazy = ast.ImportFrom.is_lazy = 0
PYTHON

  # Wine 8.0 lacks the random number function that ruff and pydantic import.
  printf 'EXPORTS\nProcessPrng = advapi32.SystemFunction036\n' >"$WINEPREFIX/random.def"
  ld -m i386pep --shared -e 0 -o "$WINEPREFIX/drive_c/windows/system32/bcryptprimitives.dll" "$WINEPREFIX/random.def"
}

# uv writes launchers for Linux, so provide the programs that the generator and the quickstart run.
install_windows_programs() {
  local name scripts=$WINEPREFIX/drive_c/py/Scripts
  cp "$windows_packages/bin/ruff.exe" "$scripts"
  for name in alembic inboxgen pytest; do
    printf '@python -m %s %%*\r\n' "$name" >"$scripts/$name.bat"
  done
}

# End the processes of our prefix. Before it is set, wineserver would end those of the user's own.
stop_wine() {
  [ -z "${windows_packages:-}" ] || wineserver --kill || true
}

# Under Wine 8.0, Python's standard streams must be pipes.
windows_python() {
  true | env -u TMPDIR -u INBOXGEN_TEST_SHARED_ROOT PYTHONPATH="Z:$PWD" wine 'C:\py\python.exe' "$@" 2>&1 | cat
}

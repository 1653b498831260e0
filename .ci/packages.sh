# shellcheck shell=bash
# Sourced by the scripts in this folder that install packages.

# Install packages into a virtual environment with uv, which is faster than pip but does not read pip's configuration.
install_into() {
  local environment=$1 settings name value options=()
  settings=$(pip config list | LC_ALL=C sort)
  for name in index-url cert; do
    # Environment variables, listed as ":env:", take precedence over the files and sort first.
    value=$(sed -n "s/^[^.]*\.$name='\(.*\)'$/\1/p" <<<"$settings" | sed -n 1p)
    if [ -n "$value" ]; then
      options+=("--$name=$value")
    fi
  done
  UV_HTTP_TIMEOUT=300 uv pip install --quiet --python "$environment" --system-certs "${options[@]}" "${@:2}"
}

# Debian 12 has no package for micromamba.
require_micromamba() {
  if ! command -v micromamba >/dev/null; then
    echo "error: micromamba was not found. The tests use it to install servers from conda-forge." >&2
    echo "Install it and add it to PATH: https://mamba.readthedocs.io/en/latest/installation/micromamba-installation.html" >&2
    return 1
  fi
}

# Install packages from conda-forge in the folder in the first argument, unless they are there already.
install_from_conda_forge() {
  local root=$1 output
  # A conda environment cannot be moved, so a file marks the installation as complete.
  if [ -f "$root/installed" ]; then
    return
  fi
  require_micromamba || return
  rm -rf "$root"
  # Servers are installed in parallel, and share micromamba's package cache. The lock lets one unpack at a time.
  if ! output=$(flock "${BASH_SOURCE[0]}" \
    micromamba create --yes --quiet --prefix "$root" --override-channels --channel conda-forge "${@:2}" 2>&1); then
    echo "error: could not install ${*:2} from conda-forge: $(tail -n 20 <<<"$output")" >&2
    return 1
  fi
  touch "$root/installed"
}

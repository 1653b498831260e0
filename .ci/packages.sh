# shellcheck shell=bash
# Sourced by .ci/run and .ci/versions.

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

#!/usr/bin/env bash
# Builds the manual as a site in build/site, which needs no server and no network. Any warning or broken link is an error.
# The page of each command is its --help. LOCKSTEP_PROGRAM and LOCKSTEP_SIM name built programs, so that none is compiled.
set -euo pipefail
source "$(dirname "$(readlink -f "$0")")/../../tests/build.sh"
[ $# = 0 ] || { echo "usage: [LOCKSTEP_PROGRAM=FILE] [LOCKSTEP_SIM=FILE] $0" >&2; exit 2; }

ensure_packages doxygen furo python3-breathe python3-myst-parser python3-sphinx
targets=()
[ -n "${LOCKSTEP_PROGRAM:-}" ] || targets+=(lockstep_main)
[ -n "${LOCKSTEP_SIM:-}" ] || targets+=(lockstep-sim)
[ ${#targets[@]} = 0 ] || build_targets "the programs, for their help" "${targets[@]}"

# Debian's modules are invisible to a Python from conda or a virtual environment.
python=python3
if has_command dpkg-query; then python=/usr/bin/python3; fi

here=$source_dir/docs/site work=$source_dir/build/site_sources site=$source_dir/build/site
rm -rf "$work" "$site"   # Sphinx would not repeat the warnings of unchanged pages
"$python" "$here/pages.py" "$work" "${LOCKSTEP_PROGRAM:-$build_dir/lockstep}" "${LOCKSTEP_SIM:-$build_dir/lockstep-sim}"
"$python" -m sphinx -q -W --keep-going -c "$here" -d "$work/doctrees" "$work/docs" "$site"
echo "Open $site/index.html. For excerpts in the search, serve it: python3 -m http.server --bind 127.0.0.1 -d $site"

#!/usr/bin/env bash
# Builds the tutorial and its recipe with TLS, with conda-forge's newest clang, C++23 and OpenSSL 4, and runs the recipe.
# The headers are included as a user's own, so that each of their warnings counts.
set -euo pipefail
cd "$(dirname "$(readlink -f "$0")")/../.."
source tests/packages.sh
prefix=$PWD/build/newest_clang
ensure_conda "$prefix" clangxx 'openssl>=4' libboost-headers cereal xxhash
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

"$prefix/bin/clang++" --version
"$prefix/bin/openssl" version
cmake -DTO="$work/manual" -P tests/manual/code_blocks.cmake
compile=("$prefix/bin/clang++" -std=c++23 -Wall -Wextra -Werror -Iinclude -I. -I"$work" -isystem "$prefix/include")
for source in main simulate; do "${compile[@]}" -c "$work/manual/$source.cpp" -o /dev/null; done
"${compile[@]}" tests/toolchains/secure_recipe.cpp -o "$work/recipe" -L"$prefix/lib" -Wl,-rpath,"$prefix/lib" -lssl -lcrypto
cd "$work"
timeout 300 ./recipe

#!/usr/bin/env bash
# packages.sh debian|pkg-config|conan: makes that package as docs/installing.md describes, and builds and runs the tutorial
# with it. CXX names the compiler. The test has no network, and installs into overlays, so the machine stays as it is.
set -euo pipefail
shopt -s inherit_errexit
top=$(dirname "$(readlink -f "$0")")/../..
source "$top/tests/skip.sh"
source "$top/tests/own_system.sh"
source "$top/tests/packages.sh"
export CXX=${CXX:-g++} PATH=$PATH:/usr/sbin:$top/build/conan/bin

case "$*" in
    debian | pkg-config | conan)
        isolated true || skip "name spaces need root"
        ensure_commands ip=iproute2 make pkgconf
        [ "$1" != conan ] || ensure_conda "$top/build/conan" conan || skip "cannot install Conan"
        isolated "$0" --inside "$1"
        exit ;;
    "--inside "*) ;;
    *) echo "usage: packages.sh debian|pkg-config|conan" >&2; exit 2 ;;
esac

trap '[ $? = 0 ] || echo "failed: $BASH_COMMAND"' EXIT
overlay_system
mkdir /var/tmp/bank
cd /var/tmp/bank
cmake -DTO="$PWD" -P "$top/tests/manual/code_blocks.cmake"
sed -i -e '/^FetchContent_/d' -e 's/^include(FetchContent)/include(installed.cmake)/' CMakeLists.txt
echo 'file(WRITE found_version ${lockstep_VERSION})' >>CMakeLists.txt
version=$(sed -n 's/^#define LOCKSTEP_VERSION "\(.*\)"/\1/p' "$top/include/lockstep/version.hpp")

has_version() { [ "$1" = "$version" ] || { echo "the package has version $1, but version.hpp has $version"; false; }; }

configure_library() { cmake -S "$top" -B headers -DLOCKSTEP_DEVELOPER=OFF; }

# build_with_cmake OPTION...
build_with_cmake() {
    cmake -B build "$@"
    has_version "$(<found_version)"
    cmake --build build --target bank
}

with_debian() {
    configure_library
    cpack --config headers/CPackConfig.cmake
    dpkg --path-include='*' --install "liblockstep-dev_${version}_$(dpkg --print-architecture).deb"
    has_version "$(dpkg-query --show --showformat '${Version}' liblockstep-dev)"
    has_version "$(pkg-config --modversion lockstep)"
    cmp /usr/share/doc/liblockstep-dev/copyright "$top/LICENSE"
    build_with_cmake
    dpkg --purge liblockstep-dev
    [ ! -e /usr/include/lockstep ]
}

with_pkg-config() {
    configure_library
    cmake --install headers --prefix "$PWD/installed" >/dev/null
    mv installed moved
    export PKG_CONFIG_PATH=$PWD/moved/lib/pkgconfig
    has_version "$(pkg-config --modversion lockstep)"
    mkdir build
    "$CXX" -std=c++23 main.cpp -o build/bank $(pkg-config --cflags --libs lockstep)
    "$CXX" -std=c++23 -E simulate.cpp -o /dev/null $(pkg-config --cflags lockstep-sim)
    [[ $(pkg-config --libs lockstep-tls) == *-lssl* ]]
}

with_conan() {
    export CONAN_HOME=$PWD/conan
    local options=(--no-remote --profile "$top/examples/packaging/conan/system_libraries")
    conan profile detect
    echo 'compiler: {gcc: {version: ["16"]}}' >"$CONAN_HOME/settings_user.yml"
    conan create "$top/examples/packaging/conan" "${options[@]}"
    conan install --requires "lockstep/$version" -g CMakeToolchain -g CMakeDeps --output-folder build "${options[@]}"
    build_with_cmake --toolchain build/conan_toolchain.cmake -DCMAKE_BUILD_TYPE=Release -DCMAKE_CXX_FLAGS_RELEASE=
    grep "^lockstep_DIR:PATH=$CONAN_HOME/" build/CMakeCache.txt
}

"with_$2"

echo "the tutorial's program runs"
build/bank 1 127.0.0.1:7001 >said &
timeout 60 sh -c 'until grep -qx "alice has 10" said; do sleep 0.1; done'
kill $!
wait $!

# Sourced by scripts: the Debian 12 packages that the build needs, and a function that installs them.

lockstep_packages=(
    g++ cmake ninja-build ccache
    libboost1.81-dev libssl-dev libxxhash-dev libcereal-dev librange-v3-dev
    libcli11-dev libspdlog-dev libfmt-dev catch2 libbenchmark-dev patch
)

# For the tests in tests/program/web. Node.js from other sources brings its own npm.
lockstep_web_packages=(chromium fonts-inter prometheus python3)
command -v npm >/dev/null || lockstep_web_packages+=(npm)

# ensure_packages PACKAGE...: installs any missing packages if the user is root or has passwordless sudo. Otherwise it
# prints the command to run, and fails. Does nothing if all packages are installed.
ensure_packages() {
    local missing=() package
    for package in "$@"; do
        dpkg-query -W -f '${db:Status-Status}\n' "$package" 2>/dev/null | grep -qx installed || missing+=("$package")
    done
    [ ${#missing[@]} -gt 0 ] || return 0

    local as_root=()
    if [ "$(id -u)" -ne 0 ]; then
        if sudo -n true 2>/dev/null; then
            as_root=(sudo -n)
        else
            echo "Packages are missing. Install them with this command, then start again:" >&2
            echo "    sudo apt-get install --no-install-recommends ${missing[*]}" >&2
            return 1
        fi
    fi
    echo "Installing: ${missing[*]}"
    "${as_root[@]}" apt-get update -q
    "${as_root[@]}" env DEBIAN_FRONTEND=noninteractive \
        apt-get install -y -q --no-install-recommends "${missing[@]}"
}

# ensure_conda DIRECTORY PACKAGE: installs a package from conda-forge in the directory, unless that exists.
ensure_conda() {
    [ -d "$1" ] || micromamba create --yes --quiet --prefix "$1" -c conda-forge "$2"
}

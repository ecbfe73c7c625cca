# Sourced by scripts: what each system calls the dependencies, and functions that install packages (docs/internals/building.md).

# apt takes the first alternative that this release of Debian or Ubuntu has.
apt_dependencies=(binutils libc6-dev ninja-build ccache patch 'libboost-dev (>= 1.81) | libboost1.81-dev'
    libssl-dev libxxhash-dev libcereal-dev librange-v3-dev libcli11-dev libspdlog-dev libfmt-dev 'libcatch2-dev | catch2'
    libbenchmark-dev libsqlite3-dev)
dnf_dependencies=(gcc-c++ cmake ninja-build ccache patch boost-devel openssl-devel xxhash-devel cereal-devel
    range-v3-devel cli11-devel spdlog-devel catch-devel google-benchmark-devel sqlite-devel)
pacman_dependencies=(gcc cmake ninja ccache patch boost openssl xxhash cereal range-v3 cli11 spdlog catch2 benchmark sqlite)
conda_platform=linux-64
[ "$(uname -m)" != aarch64 ] || conda_platform=linux-aarch64
conda_dependencies=('gxx>=16' "sysroot_$conda_platform>=2.34" 'cmake>=4.4' ninja ccache patch libboost-devel openssl xxhash
    cereal range-v3 cli11 spdlog catch2 benchmark libsqlite)

has_command() { command -v "$1" >/dev/null; }

# prints_at_least VERSION COMMAND...: whether the command prints this version, or a later one.
prints_at_least() { [[ $("${@:2}" 2>/dev/null) =~ [0-9][0-9.]* ]] && printf '%s\n' "$1" "$BASH_REMATCH" | sort -CV; }

# RHEL 9, its rebuilds and Amazon Linux 2023 have dnf too, but their Boost is too old.
is_fedora() { grep -Eqsx 'ID="?fedora"?' /etc/os-release; }

# ask_to_run REASON COMMAND...: prints the command so that a shell can read it, and fails.
ask_to_run() {
    local word line=
    for word in "${@:2}"; do
        [[ $word =~ ^[[:alnum:]_+./=-]+$ || $word == '&&' ]] || word=${word@Q}
        line+=" $word"
    done
    printf '%s Run this command, then start again:\n   %s\n' "$1" "$line" >&2
    return 1
}

# apt_satisfy REQUIREMENT...: installs the packages as root or with passwordless sudo, and otherwise prints the command.
# It never removes a package unasked. Returns 2 if this release cannot meet the requirements.
apt_satisfy() {
    local sudo=() satisfy=(apt-get satisfy --no-install-recommends "$@") plan
    if [ "$EUID" != 0 ]; then
        sudo=(sudo)
        if ! sudo -n true 2>/dev/null; then
            # Only an apt that has its lists can tell that this release is too old.
            if apt-cache show hello &>/dev/null && ! "${satisfy[@]}" --simulate >/dev/null; then return 2; fi
            ask_to_run "Packages are missing." sudo apt-get update '&&' sudo "${satisfy[@]}" || return
        fi
    fi
    "${sudo[@]}" apt-get update -q >&2 || true   # one broken source need not matter
    plan=$("${satisfy[@]}" --simulate) || { echo "$plan" >&2; return 2; }
    if grep -q '^Remv ' <<<"$plan"; then
        ask_to_run "The missing packages would replace installed ones." "${sudo[@]}" "${satisfy[@]}" || return
    fi
    "${sudo[@]}" env DEBIAN_FRONTEND=noninteractive "${satisfy[@]}" --yes --quiet --no-remove >&2
}

# Prints the conda environment that the user builds with. Many shells activate `base` unasked, so that does not count.
conda_environment() {
    local prefix prefixes compiler=${CXX:-c++}
    IFS=: read -ra prefixes <<<"${CMAKE_PREFIX_PATH:-}"
    if compiler=$(command -v "${compiler%% *}"); then prefixes+=("${compiler%/bin/*}"); fi
    [ "${CONDA_DEFAULT_ENV:-}" = base ] || prefixes+=("${CONDA_PREFIX:-}")
    for prefix in "${prefixes[@]}"; do
        if [ -d "$prefix/conda-meta" ]; then echo "$prefix"; return; fi
    done
    return 1
}

conda_program() {
    local program
    for program in conda mamba micromamba; do
        if has_command "$program"; then echo "$program"; return; fi
    done
    echo conda
}

ask_for_conda() {
    local program reason="$1 conda-forge has them all."
    program=$(conda_program)
    has_command "$program" || reason+=" First install Miniforge (conda-forge.org), and open a new terminal."
    ask_to_run "$reason" "$program" create --name lockstep -c conda-forge "${conda_dependencies[@]}" \
        '&&' "$program" activate lockstep
}

# The advice where the system's packages do not suffice. Its argument is the reason.
way_out=ask_for_conda

# Installs all that the build needs on Debian and Ubuntu. Elsewhere, it prints the command and fails.
install_dependencies() {
    local environment sudo=() tools=() otherwise="If you cannot get the packages that way,"
    [ "$EUID" = 0 ] || sudo=(sudo)
    if environment=$(conda_environment); then
        ask_to_run "Packages are missing." \
            "$(conda_program)" install --prefix "$environment" -c conda-forge "${conda_dependencies[@]}"
    elif has_command apt-get && has_command dpkg-query; then
        # Many releases lack a recent g++ and CMake, so users may have installed them without apt.
        prints_at_least 16 ${CXX:-c++} -dumpversion || tools+=('g++ (>= 4:16)')
        prints_at_least 4.4 cmake --version || tools+=('cmake (>= 4.4)')
        apt_satisfy "${tools[@]}" "${apt_dependencies[@]}" && return
        [ $? != 2 ] || otherwise="apt cannot provide the dependencies, which include g++ 16 and CMake 4.4."
        "$way_out" "$otherwise"
    elif has_command dnf && is_fedora; then
        ask_to_run "Packages are missing." "${sudo[@]}" dnf install "${dnf_dependencies[@]}" || "$way_out" "$otherwise"
    elif has_command pacman; then
        ask_to_run "Packages are missing." "${sudo[@]}" pacman -S --needed "${pacman_dependencies[@]}" ||
            "$way_out" "$otherwise"
    else
        "$way_out" "Dependencies are missing; docs/internals/building.md lists them."
    fi
}

# ensure_packages PACKAGE...: installs those of Debian's packages that are missing. Other systems get only a reminder.
ensure_packages() {
    local missing=() package
    for package; do
        dpkg-query -W -f '${db:Status-Status}\n' "$package" 2>/dev/null | grep -qx installed || missing+=("$package")
    done
    [ ${#missing[@]} -gt 0 ] || return 0
    has_command dpkg-query || { echo "This needs what Debian calls: ${missing[*]}" >&2; return 0; }
    apt_satisfy "${missing[@]}"
}

# ensure_commands COMMAND[=PACKAGE]...: installs the package of each missing command. By default it has the same name.
ensure_commands() {
    local wanted packages=()
    for wanted; do has_command "${wanted%=*}" || packages+=("${wanted#*=}"); done
    [ ${#packages[@]} = 0 ] || { ensure_packages "${packages[@]}" && has_command dpkg-query; }
}

# ensure_conda DIRECTORY PACKAGE...: installs packages from conda-forge in the directory, unless that exists.
ensure_conda() {
    [ ! -d "$1" ] || return 0
    has_command "$(conda_program)" || { echo "This needs conda, mamba or micromamba." >&2; return 1; }
    "$(conda_program)" create --yes --quiet --prefix "$1" --override-channels -c conda-forge "${@:2}"
}

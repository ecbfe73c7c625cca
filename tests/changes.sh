# Sourced by the checks that look only at recent changes.

# base_commit [COMMIT]: prints the commit to compare with. The default is ten commits back, or the first one.
base_commit() {
    local base=${1:-$(git rev-list --first-parent --max-count=11 HEAD | tail -n 1)}
    git rev-parse --quiet --verify "$base^{commit}" || { echo "$base is no commit" >&2; return 2; }
}

# changed_sources BASE PATH...: prints the C++ files below the paths that were added or edited since BASE.
changed_sources() {
    git diff --name-only --diff-filter=d "$1" -- "${@:2}" | grep '\.[hic]pp$' || true
}

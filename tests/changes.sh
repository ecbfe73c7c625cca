# Sourced by the checks that look only at recent changes.

commit_of() { git rev-parse --quiet --verify "$1^{commit}" 2>/dev/null; }

# Prints where the commits begin that are not pushed yet. Without any, it goes ten commits back, or to the first one.
default_base() {
    git merge-base HEAD '@{upstream}' 2>/dev/null | grep -vxF "$(commit_of HEAD)" ||
        git rev-list --first-parent --max-count=11 HEAD | tail -n 1
}

# base_commit [COMMIT]: prints the commit to compare with, and names the range on standard error. A later commit that only
# moves or formats files takes its place.
base_commit() {
    local base=${1:-${LOCKSTEP_BASE:-$(default_base)}}
    commit_of "$base" >/dev/null || { echo "$base is no commit" >&2; return 2; }
    base=$(grep -m 1 -sxFf .git-blame-ignore-revs <(git rev-list "$base..HEAD") || commit_of "$base")
    echo "$base"
    echo "range: $(git rev-parse --short "$base")..HEAD, commits: $(git rev-list --count "$base..HEAD")" >&2
}

# changed_sources BASE PATH...: prints the C++ files below the paths that were added or edited since BASE.
changed_sources() {
    git diff --name-only --diff-filter=d "$1" -- "${@:2}" | grep '\.[hic]pp$' || true
}

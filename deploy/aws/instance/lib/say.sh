# shellcheck shell=bash
# Output and error handling for all scripts. The journal and cloud-init's log keep standard output.

say() { printf 'relevo: %s\n' "$*"; }

# fail STATUS MESSAGE...
fail() {
  local status=$1
  shift
  printf 'relevo: %s\n' "$*" >&2
  exit "$status"
}

# retry SECONDS WHAT COMMAND...: repeats the command until it succeeds. After SECONDS, fails with its last output.
retry() {
  local end=$((SECONDS + $1)) what=$2 output
  shift 2
  until output=$("$@" 2>&1); do
    ((SECONDS < end)) || fail 1 "$what failed for too long: $output"
    sleep "${RELEVO_RETRY_SECONDS:-5}"
  done
}

# is_same FILE OTHER: whether both text files exist and have the same lines.
is_same() { [[ -f $1 && -f $2 && $(<"$1") == "$(<"$2")" ]]; }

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

# is_same FILE OTHER: whether both text files exist and have the same lines.
is_same() { [[ -f $1 && -f $2 && $(<"$1") == "$(<"$2")" ]]; }

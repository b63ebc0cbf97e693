#!/usr/bin/env bash
# Changes this host to the release that contains this script, or with --roll-back to the one before; install.sh starts
# it. A rename switches `current`, and the service restarts (a leader hands over first). If it does not become ready,
# the old release returns. Exit status: 0 the new one runs; 1 nothing changed, or the old one is back.
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd -P)
# shellcheck source=lib/say.sh
. "$here/lib/say.sh"
# shellcheck source=lib/configuration.sh
. "$here/lib/configuration.sh"
# shellcheck source=lib/software.sh
. "$here/lib/software.sh"
# shellcheck source=lib/settings.sh
. "$here/lib/settings.sh"

readonly RELEASES=$HOME_OF_RELEASES/releases
readonly PREVIOUS=$HOME_OF_RELEASES/previous
# Points to the old release until the new one is ready, so that an interrupted run can be finished or undone.
readonly LEAVING=$HOME_OF_RELEASES/leaving

main() {
  local release old goal=/readyz
  read_configuration
  old=$(readlink -f "$HOME_OF_RELEASES/current")
  if [[ ${1:-} != --roll-back ]]; then
    release=$(cd "$here/.." && pwd -P)
    if [[ -L $LEAVING && $(readlink -f "$LEAVING") != "$release" ]]; then old=$(readlink -f "$LEAVING"); fi
  elif [[ -L $LEAVING && $(readlink -f "$LEAVING") != "$old" ]]; then
    release=$(readlink -f "$LEAVING")
  else
    [[ -L $PREVIOUS ]] || fail 1 'there is no previous release'
    release=$(readlink -f "$PREVIOUS")
  fi
  if [[ $old == "$release" ]]; then
    say "$(basename "$release") is already running"
    return
  fi
  # Both --roll-back and --allow-downgrade ask for an older release.
  if (($# == 0)); then refuse_downgrade "$(version_of "$release")" "$(version_of "$old")"; fi
  "$HOME_OF_RELEASES/node" "$release/lib/bin/client.mjs" --version >/dev/null ||
    fail 1 "$(basename "$release") does not run on this host; nothing was changed"
  # Without a majority no release becomes ready, and changing the release may be what brings the majority back.
  if [[ -n $(unit_of_role) && (! -L $LEAVING || ${1:-} == --roll-back) ]] && ! answers "$(http_port)" /readyz; then goal=/livez; fi
  switch_to "$release" "$old" "$goal"
}

# version_of RELEASE: prints the numbers of its version, without a suffix such as -rc.1.
version_of() { sed -n 's/.*"version": *"\([0-9.]*\).*/\1/p' "$1/package.json"; }

# refuse_downgrade NEW_VERSION OLD_VERSION
refuse_downgrade() {
  printf '%s\n' "$2" "$1" | sort --check=quiet --version-sort ||
    fail 1 "the artefact has version $1, which is lower than this host's $2; nothing was changed. To go back on purpose, add --allow-downgrade"
}

# switch_to RELEASE OLD GOAL: the goal is the path that must answer, /readyz or /livez.
switch_to() {
  local release=$1 old=$2 goal=$3 reached=ready
  if [[ $goal == /livez ]]; then reached='running, but not ready, as before'; fi
  ln -sfn "$old" "$LEAVING"
  activate "$release"
  if restart_all "$goal"; then
    mv -T "$LEAVING" "$PREVIOUS"
    keep_newest
    if [[ -n $(unit_of_role) ]] && answers "$(http_port)" /readyz; then reached=ready; fi
    say "$(basename "$release") is $reached; to return to $(basename "$old"), run: sudo bash install.sh roll-back"
    return
  fi
  say "$(basename "$release") did not become ready; returning to $(basename "$old")"
  activate "$old"
  rm "$LEAVING"
  restart_all "$goal" || fail 1 "$(basename "$old") is not ready either; see sudo journalctl -u $(unit_of_role)"
  fail 1 "$(basename "$release") was rolled back; $(basename "$old") is $reached. Correct the cause in the log above, and run the command again"
}

activate() {
  use_release "$1"
  copy_units
  sync -f "$UNITS" "$HOME_OF_RELEASES"
  systemctl daemon-reload
  if [[ -n $ARCHIVE ]]; then systemctl try-restart --no-block relevo-archive.service; fi
}

restart_all() {
  restart_and_wait "$1" || return
  [[ -z $WITH_PROXY ]] || ROLE=proxy restart_and_wait "$1"
}

restart_and_wait() {
  local unit end=$((SECONDS + ${RELEVO_READY_SECONDS:-120}))
  unit=$(unit_of_role)
  if [[ -z $unit ]]; then return 0; fi
  say "waiting for $unit to restart"
  STARTED_AT=$(date +%s)
  systemctl restart --no-block "$unit"
  # The old process may still answer while it stops.
  sleep "${RELEVO_RETRY_SECONDS:-3}"
  until systemctl is-active -q "$unit" && answers "$(http_port)" "$1"; do
    if ((SECONDS >= end)) || is_restarting "$unit"; then
      say "the log of $unit ends with:"
      log_of "$unit" | tail -n 30
      return 1
    fi
    sleep 1
  done
}

# Keep only the current and the previous release, because the root disk is small.
keep_newest() {
  local release current previous
  current=$(readlink -f "$HOME_OF_RELEASES/current")
  previous=$(readlink -f "$PREVIOUS")
  for release in "$RELEASES"/*; do
    [[ $release == "$current" || $release == "$previous" ]] || rm -rf "$release"
  done
}

main "$@"

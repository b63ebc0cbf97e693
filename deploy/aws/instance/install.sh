#!/usr/bin/env bash
# Installs, upgrades or removes Relevo on this host; docs/production.md shows how to use it. This file works alone: it
# fetches, checks and unpacks the artefact, and the scripts in the artefact do the rest.
# Exit status: 0 done; 1 something failed; 2 wrong arguments; 5 and 6 as in bootstrap.sh.
[ -n "${BASH_VERSION:-}" ] || { echo 'relevo: this script needs bash; run: sudo bash install.sh' "$@" >&2 && exit 2; }
set -euo pipefail
umask 022

readonly USAGE='Usage: sudo bash install.sh COMMAND [OPTIONS]

  leader NODES      install a node that starts as the leader
  follower NODES    install any other node
  proxy NODES       install a proxy
  client PROXIES    install only the command relevo
  upgrade           change to another artefact; go back if it does not become ready
  roll-back         return to the artefact before the last upgrade
  remove            stop and remove Relevo, and keep the data

NODES are the private addresses of all nodes, in the same order on every host:
172.31.0.11,172.31.0.12,172.31.0.13. PROXIES are the private addresses of the proxies.

  --plaintext            use no certificates: everyone who can reach the ports can read and write
  --certificates DIR     use TLS, with the directory that "relevo certs" made for this host
  --with-proxy           with a node: also run a proxy on this host, until "remove"
  --disable-tls          with --plaintext: switch TLS off on a host that has it
  --nodes NODES          with client: the command relevo uses these nodes while no proxy answers
  --settings FILE        your settings for a node or a proxy, as NAME=value; they replace all your earlier ones
  --join                 never found a cluster: join a running one (see "relevo member")
  --moved                this node has moved here with its data, from another address; never use it for a copy
  --archive LOCATION     keep a continuous backup in s3://BUCKET/PATH or in a folder; use it on one host; "off" ends it
  --archive-env FILE     settings for --archive and --restore as NAME=value, such as the keys for S3
  --restore SOURCE       start the first node of a new cluster with the data of an archive, a backup or a snapshot of etcd
  --at REVISION|TIME     with --restore: the moment in the archive; default: the newest
  --keep-revisions       with --restore: as in "relevo restore", for a move from etcd
  --replace-data         move the data of this stopped node aside; it gets new data from --restore, or from the other nodes
  --artefact FILE|URL    default: the newest relevo-*.tgz next to this script
  --sha256 SUM           the checksum of the artefact; a URL needs it, and so does a file of another user
  --allow-downgrade      with upgrade: accept an artefact with a lower version
  --delete-data          with remove: delete the data too'

readonly INSTALLED=${RELEVO_HOME:-/opt/relevo}
# Empty in `curl URL | bash -s`.
readonly SCRIPT=${BASH_SOURCE[0]:-}

fail() {
  printf 'relevo: %s\n' "${*:2}" >&2
  exit "$1"
}

main() {
  local artefact='' sum='' words=()
  (($# > 0)) || set -- --help
  while (($# > 0)); do
    case $1 in
      -h | --help) echo "$USAGE" && return ;;
      --*=*) set -- "${1%%=*}" "${1#*=}" "${@:2}" && continue ;;
      --artefact) artefact=${2:-} ;;&
      --sha256) sum=${2:-} ;;&
      --artefact | --sha256) if [[ -n ${2:-} ]]; then shift; else fail 2 "$1 needs a value"; fi ;;
      *) words+=("$1") ;;
    esac
    shift
  done
  [[ $(id -u) == 0 ]] || fail 1 'this script needs root; run it with sudo'
  case ${words[0]:-} in
    leader | follower | proxy | client)
      unpack "$artefact" "$sum"
      exec "$RELEASE/instance/bootstrap.sh" "${words[@]}"
      ;;
    upgrade)
      [[ ${words[*]} =~ ^upgrade( --allow-downgrade)?$ ]] ||
        fail 2 'upgrade takes only --artefact, --sha256 and --allow-downgrade'
      must_be_installed
      unpack "$artefact" "$sum"
      exec "$RELEASE/instance/upgrade.sh" "${words[@]:1}"
      ;;
    roll-back) must_be_installed && exec "$INSTALLED/current/instance/upgrade.sh" --roll-back ;;
    remove)
      # After a removal that kept the data, only the artefact has the script.
      RELEASE=$INSTALLED/current
      [[ -e $RELEASE ]] || unpack "$artefact" "$sum"
      exec "$RELEASE/instance/remove.sh" "${words[@]:1}"
      ;;
    *) fail 2 "unknown command '${words[0]:-}'"$'\n\n'"$USAGE" ;;
  esac
}

must_be_installed() {
  [[ -e $INSTALLED/current ]] || fail 1 'Relevo is not installed on this host; see bash install.sh --help'
}

# unpack ARTEFACT SUM: sets RELEASE to a directory that is named after the checksum, and only exists
# when it is complete.
unpack() {
  local artefact=$1 sum=${2,,} found
  [[ -n $artefact ]] || artefact=$(artefact_next_to_script)
  if [[ -z $sum ]]; then
    [[ $artefact != *://* ]] || fail 2 'an artefact from a URL needs --sha256 SUM; npm run package writes the sum into a file beside the artefact'
    [[ -f $artefact ]] || fail 2 "$artefact: there is no such file"
    must_be_trusted "$(dirname -- "$artefact")/." "$artefact" "$(readlink -f -- "$artefact")" "$artefact.sha256"
    sum=$(if [[ -f $artefact.sha256 ]]; then cat "$artefact.sha256"; else sha256sum <"$artefact"; fi)
    sum=${sum:0:64}
  fi
  [[ $sum =~ ^[0-9a-f]{64}$ ]] || fail 2 "'$sum' is not a SHA-256 checksum, which has 64 hexadecimal digits"
  RELEASE=$INSTALLED/releases/${sum:0:12}
  [[ ! -d $RELEASE ]] || return 0

  mkdir -p "$INSTALLED/releases"
  WORK=$(mktemp -d "$INSTALLED/releases/unpacking-XXXXXX")
  trap 'rm -rf "$WORK"' EXIT
  # The query of a presigned URL is a secret.
  fetch "$artefact" "$WORK/relevo.tgz" || fail 1 "cannot get the artefact from ${artefact%%\?*}"
  found=$(sha256sum <"$WORK/relevo.tgz")
  [[ ${found:0:64} == "$sum" ]] ||
    fail 1 "${artefact%%\?*} has the wrong SHA-256 checksum: ${found:0:64} instead of $sum; copy it again"
  mkdir "$WORK/release"
  if ! tar -xzf "$WORK/relevo.tgz" -C "$WORK/release" --strip-components=1 --no-same-owner ||
    [[ ! -f $WORK/release/instance/bootstrap.sh ]]; then
    fail 1 "cannot unpack ${artefact%%\?*}; it must be the file that npm run package makes"
  fi
  # A package that was made on Windows has no executable files.
  chmod u+x "$WORK"/release/instance/*.sh
  chmod -R go=rX "$WORK/release"
  # Otherwise a power cut can leave the directory with empty files, and an empty script succeeds.
  sync -f "$WORK/release"
  mv -T "$WORK/release" "$RELEASE"
  rm -rf "$WORK"
}

# must_be_trusted PATH...: the artefact runs as root. So only root, the user of sudo and the owner of this script may
# have written it. In a directory like /tmp, everybody can add files.
must_be_trusted() {
  local path trusted=" 0 $EUID ${SUDO_UID:-0} " remedy='name your artefact with --artefact FILE --sha256 SUM'
  if [[ -f $SCRIPT ]]; then trusted+="$(stat -L -c %u -- "$SCRIPT") "; fi
  for path in "$@"; do
    [[ -e $path ]] || continue
    [[ $trusted == *" $(stat -c %u -- "$path") "* ]] ||
      fail 2 "$(printf %q "$path") belongs to another user, $(stat -c %U -- "$path"); $remedy"
    [[ $(stat -L -c %a -- "$path") != *[2367] || (-d $path && -k $path) ]] ||
      fail 2 "every user can change $(printf %q "$path"); $remedy"
  done
}

artefact_next_to_script() {
  local directory
  directory=$(dirname "$0")
  compgen -G "$directory/relevo-[0-9]*.tgz" | sort -V | tail -n 1 | grep . ||
    fail 2 "there is no relevo-*.tgz in $(cd "$directory" && pwd); copy the file that npm run package makes, or use --artefact"
}

fetch() {
  if [[ $1 == *://* ]]; then
    curl -fsSL --connect-timeout 10 --retry 3 --retry-connrefused -o "$2" "$1"
  else
    cp -- "$1" "$2"
  fi
}

# In `curl URL | bash -s`, no command may read the rest of the script.
main "$@" </dev/null

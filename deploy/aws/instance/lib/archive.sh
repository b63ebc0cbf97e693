# shellcheck shell=bash
# Sets up relevo-archive.service, the continuous backup, for bootstrap.sh.

readonly ARCHIVE_UNIT=relevo-archive.service
readonly ARCHIVE_USER=relevo-archive
readonly ARCHIVE_ENV=$SETTINGS/archive.env

# write_archive_settings [FILE]: without a file, the settings of an earlier run stay.
# systemd reads them as root. A node or a proxy must not: the keys in them can delete the archive.
write_archive_settings() {
  if [[ -n $1 ]]; then
    tr -d '\r' <"$1" | sed 's/^export //' | write_file "$ARCHIVE_ENV" 0600
  elif [[ -n $ARCHIVE && ! -e $ARCHIVE_ENV ]]; then
    write_file "$ARCHIVE_ENV" 0600 <<<'# Settings of relevo archive. After a change, run: sudo systemctl restart relevo-archive'
  fi
}

# Starts, restarts or removes the service, so that it matches ARCHIVE.
set_up_archive() {
  local drop_in=$UNITS/$ARCHIVE_UNIT.d/location.conf started=$SETTINGS/archive-started file
  if [[ -z $ARCHIVE ]]; then
    [[ -e $drop_in ]] || return 0
    systemctl disable -q --now "$ARCHIVE_UNIT"
    rm -f "$drop_in" "$started"
    systemctl daemon-reload
    say 'this host no longer writes an archive; its files stay'
    return
  fi
  make_user "$ARCHIVE_USER"
  if [[ $ARCHIVE == /* ]]; then prepare_archive_folder; fi
  mkdir -p "${drop_in%/*}"
  archive_drop_in | write_file "$drop_in" 0644
  systemctl daemon-reload
  systemctl enable -q "$ARCHIVE_UNIT"
  for file in "$drop_in" "$ARCHIVE_ENV" "$SETTINGS/client.env" "$SETTINGS/tls"; do
    if [[ $file -nt $started ]]; then
      systemctl stop "$ARCHIVE_UNIT"
      touch "$started"
    fi
  done
  systemctl start "$ARCHIVE_UNIT"
  # "relevo archive verify" is no such check: it also accepts the files of an earlier cluster.
  say "started the archiver for $ARCHIVE; it works if relevo doctor on a client says that the archive is ok"
}

archive_drop_in() {
  printf '%s\n' '[Service]' "Environment=LOCATION=$ARCHIVE"
  if [[ $ARCHIVE == /* ]]; then printf '%s\n' "ReadWritePaths=$ARCHIVE" '[Unit]' "RequiresMountsFor=$ARCHIVE"; fi
}

# Only an empty folder gets a new owner, because a wrong argument may name a folder like /srv.
prepare_archive_folder() {
  mkdir -p "$ARCHIVE"
  if [[ -z $(find "$ARCHIVE/" -mindepth 1 -maxdepth 1 ! -name lost+found) ]]; then
    # A network file system may refuse this, and still let the service write.
    if chown -f "$ARCHIVE_USER:" "$ARCHIVE"; then chmod 0700 "$ARCHIVE"; fi
  fi
  runuser -u "$ARCHIVE_USER" -- test -w "$ARCHIVE" ||
    fail 1 "the user $ARCHIVE_USER cannot write to $ARCHIVE. Choose an empty folder. If this one is an archive, run: sudo chown -R $ARCHIVE_USER: $ARCHIVE"
  if runuser -u relevo -- test -w "$ARCHIVE"; then
    say "WARNING: a node or a proxy on this host can delete the archive, because the user relevo can write to $ARCHIVE"
  fi
}

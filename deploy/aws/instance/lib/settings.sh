# shellcheck shell=bash
# Configures and starts the service of this host. It derives two files from instance.conf: the .env of the service, and
# the environment of the command relevo. Then it starts the service, and waits until it is ready.

readonly SETTINGS=${RELEVO_SETTINGS:-/etc/relevo}

# The settings that come from the configuration. All other lines of a .env belong to the user.
readonly OWN_SETTINGS='NODES|CLUSTER_NAME|NODE_ID|NODE_NAME|MOVED_TO|CLUSTER_STATE|DATA_DIR|HOST|PROXY_NAME|PROXY_HOST|PROXY_ENDPOINTS|TLS_DIR|PLAINTEXT'
# These scripts and the other hosts rely on the ports, so --settings may not change them.
readonly PORT_SETTINGS='PORT|HTTP_PORT|PROXY_PORT|PROXY_HTTP_PORT'
readonly HEADING='# install.sh writes the first block. Add other settings at the end; /opt/relevo/current/docs/settings.md explains them.'

# It marks a line of the first block that the user may override.
readonly SHARE_MARK='# the share of this service'

# This file exists while the service may still run with older settings, so an interrupted run does not lose the restart.
restart_marker() {
  if [[ -n $WITH_PROXY && $ROLE == proxy ]]; then echo "$SETTINGS/proxy-needs-restart"; else echo "$SETTINGS/needs-restart"; fi
}

# write_settings [FILE]: the file replaces the user's lines. Without a file, they stay.
write_settings() {
  mkdir -p "$SETTINGS"
  client_settings | write_file "$SETTINGS/client.env" 0644
  for_each_service write_service_settings "$@"
}

write_service_settings() {
  local directory old='' new
  [[ -n $(unit_of_role) ]] || return 0
  directory=$SETTINGS/$(basename "$(unit_of_role)" .service)
  mkdir -p "$directory"
  if [[ -f $directory/.env ]]; then old=$(<"$directory/.env"); fi
  new=$(
    service_settings
    echo
    if [[ -n ${1:-} ]]; then
      default_settings "$old"
      settings_in "$1"
    elif [[ -z $old ]]; then
      default_settings ''
    else
      grep -vxE "($OWN_SETTINGS)=.*|.* $SHARE_MARK|" <<<"$old" | grep -vxF "$HEADING" || true
    fi
  )
  if [[ -n $old && $old != "$new" ]]; then touch "$(restart_marker)"; fi
  write_file "$directory/.env" <<<"$new"
  echo "PROGRAM=$ROLE" | write_file "$directory/program"
}

# write_file FILE [MODE]: from standard input, completely or not at all, and only if the text differs. Without a mode,
# only root and the service can read it.
write_file() {
  local target=$1
  (umask 077 && cat >"$target.new")
  if is_same "$target.new" "$target"; then
    rm "$target.new"
    return
  fi
  if [[ -z ${2:-} ]]; then chown root:relevo "$target.new"; fi
  chmod "${2:-0640}" "$target.new"
  sync "$target.new"
  mv -T "$target.new" "$target"
}

# copy_certificates DIR: a running service loads new files by itself. If key and certificate do not match
# yet, it tries again.
copy_certificates() {
  local tls=$SETTINGS/tls file
  mkdir -p "$tls"
  chown root:relevo "$tls"
  chmod 0750 "$tls"
  for file in "$1"/*.pem "$1"/*.key; do
    # A temporary file would change the time of the folder, and that restarts the archiver.
    is_same "$file" "$tls/${file##*/}" || write_file "$tls/${file##*/}" <"$file"
  done
  say "certificates: $(find "$tls" -type f | wc -l) files in $tls"
}

# settings_in FILE: prints the lines of a .env as NAME=value, without comment lines, and without the byte order mark and
# the line ends of Windows.
settings_in() {
  LC_ALL=C sed -E '1s/^\xef\xbb\xbf//; s/\r$//; /^\s*(#|$)/d; s/^\s*(export\s+)?(\w+)\s*=\s*/\2=/' <"$1"
}

# default_settings OLD: prints the settings that the user may change, or override with a later line. The token of the
# dashboard comes from OLD, the text of the previous .env, if that has one.
default_settings() {
  echo 'LOG_FORMAT=pretty'
  if is_node; then
    echo "AUDIT_LOG=$DATA_ROOT/audit.jsonl"
  else
    echo "PROXY_HTTP_PORT=$(http_port)"
    grep -m 1 '^DASHBOARD_TOKEN=' <<<"$1" || echo "DASHBOARD_TOKEN=$(od -An -N24 -tx1 /dev/urandom | tr -d ' \n')"
  fi
}

service_settings() {
  echo "$HEADING"
  echo "NODES=$NODES"
  echo "CLUSTER_NAME=$CLUSTER_NAME"
  if is_node; then
    echo "NODE_ID=$NODE_ID"
    echo "NODE_NAME=$NAME"
    if [[ -n $MOVED_TO ]]; then echo "MOVED_TO=$MOVED_TO"; fi
    echo "CLUSTER_STATE=${STATE/joining/existing}"
    echo "DATA_DIR=$DATA_ROOT/data"
    echo 'HOST=0.0.0.0'
  else
    echo "PROXY_NAME=$NAME"
    echo 'PROXY_HOST=0.0.0.0'
    # Clients of etcd use these addresses. The host's own name is not in its certificate.
    echo "PROXY_ENDPOINTS=$ENDPOINTS"
  fi
  encryption_settings
  if [[ -n $WITH_PROXY ]]; then echo "MAX_MEMORY=$(memory_share)MiB $SHARE_MARK"; fi
}

# Alone, each would take the host's memory minus 400 MiB, or at least half of it. The node gets two thirds of that.
memory_share() {
  local total usable share
  total=$(awk '/^MemTotal/ { print int($2 / 1024) }' /proc/meminfo)
  usable=$((total > 800 ? total - 400 : total / 2))
  if is_node; then share=$((usable * 2 / 3)); else share=$((usable / 3)); fi
  # A service refuses a lower value.
  echo $((share > 256 ? share : 256))
}

# Health and metrics use no TLS, because load balancers and scrapers read them. Security groups limit who may.
encryption_settings() {
  if [[ $TLS == on ]]; then
    echo "TLS_DIR=$SETTINGS/tls"
    echo 'PLAINTEXT=http'
  else
    echo 'PLAINTEXT=all'
  fi
}

# Every host also has a client certificate.
client_settings() {
  # If a node knows no proxy, the command talks to the nodes.
  echo "RELEVO_ENDPOINTS=${ENDPOINTS:-$(sed -E 's/(^|,)[0-9]+=/\1/g' <<<"$NODES")}"
  if [[ -n $ENDPOINTS && -n $NODES ]]; then echo "NODES=$NODES"; fi
  if is_node; then echo "DATA_DIR=$DATA_ROOT/data"; fi
  if [[ $TLS == on ]]; then echo "TLS_DIR=$SETTINGS/tls"; else echo 'PLAINTEXT=all'; fi
}

# A node's HTTP port is its own port + 20000.
http_port() {
  if is_node; then
    echo $(($(tr , '\n' <<<"$NODES" | sed -n "s/^$NODE_ID=.*://p") + 20000))
  else
    echo 8080
  fi
}

start_service() {
  local unit
  unit=$(unit_of_role)
  [[ -n $unit ]] || return 0
  # A service that has these settings already is left alone.
  if [[ -e $(restart_marker) ]]; then
    say 'the settings have changed; restarting the service'
    systemctl stop "$unit"
    rm "$(restart_marker)"
  elif is_restarting "$unit"; then
    systemctl stop "$unit"
  fi
  STARTED_AT=$(date +%s)
  systemctl start --no-block "$unit"
  if is_node; then systemctl start --no-block relevo-formed.service; fi
}

# The service has failed, and systemd waits before the next start.
is_restarting() { [[ $(systemctl show --value --property=SubState "$1") == auto-restart ]]; }

# answers PORT PATH: succeeds for /livez while the process runs, and for /readyz when it has a leader and has caught up.
answers() { curl -fs --noproxy '*' --max-time 2 -o /dev/null "http://127.0.0.1:$1$2"; }

log_of() { journalctl --no-pager --quiet --output=cat --unit="$1" --since="@$STARTED_AT" || true; }

# Warns about proxies that do not answer. That is not an error, because they may be installed later.
check_proxies() {
  local endpoint
  say 'ready; to see the cluster, run: relevo cluster'
  for endpoint in ${ENDPOINTS//,/ }; do
    # shellcheck disable=SC2016 # the inner shell expands them
    timeout 2 bash -c ': <"/dev/tcp/$0/$1"' "${endpoint%:*}" "${endpoint##*:}" 2>/dev/null ||
      say "WARNING: no proxy answers at $endpoint. If it is installed already, check the security group, and that this is the private address of the proxy, not of a node"
  done
}

# A person installs one host after the other, so the first ones can't be ready.
wait_for_service() {
  local unit port end refusal waiting
  unit=$(basename "$(unit_of_role)" .service)
  [[ -n $unit ]] || { check_proxies; return; }
  port=$(http_port)
  end=$((SECONDS + ${RELEVO_READY_SECONDS:-30}))
  until answers "$port" /livez; do
    if ((SECONDS >= end)) || is_restarting "$unit"; then
      log_of "$unit" | tail -n 20 >&2
      fail 6 "$NAME did not start; the lines above are from: sudo journalctl -u $unit"
    fi
    sleep 0.3
  done
  end=$((SECONDS + 3))
  until answers "$port" /readyz; do
    if ((SECONDS >= end)); then
      refusal=$(log_of "$unit" | sed -n 's/^[^ ]* [^ ]* WARN is refused by //p' | tail -n 1)
      if [[ -n $refusal ]]; then
        say "WARNING: $NAME is refused by $refusal"
        say "$NAME is running, but is not in the cluster; see sudo journalctl -u $unit"
        return
      fi
      waiting=$(curl -s --noproxy '*' --max-time 2 "http://127.0.0.1:$port/readyz" | grep -o 'it has no data.*') || true
      say "$NAME is running; ${waiting:-it waits for a majority of the nodes.}"
      say "if they are installed already, check the addresses ($NODES), and read: sudo journalctl -u $unit"
      return
    fi
    sleep 0.3
  done
  say "$NAME is healthy"
}

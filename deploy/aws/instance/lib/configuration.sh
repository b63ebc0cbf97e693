# shellcheck shell=bash
# Reads /etc/relevo/instance.conf, which describes this host. arguments.sh writes it from the arguments of install.sh.
# Each of these keys becomes a shell variable, and settings.sh derives Relevo's .env from them.

# ROLE          leader, follower, proxy or client; a leader asks for the leadership on its first start
# CLUSTER_NAME  as in .env
# NAME          the name of this host: ada, bob, proxy ...
# NODES         id=host:port of every node, as in docs/settings.md
# NODE_ID       the id of this node in NODES
# MOVED_TO      as in .env: the address to which this node has moved with its data
# STATE         new, joining or existing: only an existing node must have its data, and only a new one forms a cluster
# TLS           on: the certificates are in /etc/relevo/tls; off: no encryption
# ENDPOINTS     host:port of the proxies, for the command relevo on this host
# ARCHIVE       the s3://bucket/prefix or the folder in which this host keeps a continuous backup
# WITH_PROXY    yes: a proxy runs beside the node
readonly CONFIGURATION_KEYS=(ROLE CLUSTER_NAME NAME NODES NODE_ID MOVED_TO STATE TLS ENDPOINTS ARCHIVE WITH_PROXY)

readonly CONFIGURATION=${RELEVO_CONFIGURATION:-/etc/relevo/instance.conf}

read_configuration() {
  local key
  [[ -r $CONFIGURATION ]] || fail 2 "cannot read $CONFIGURATION, the configuration of this host"
  for key in "${CONFIGURATION_KEYS[@]}"; do printf -v "$key" '%s' "$(installed "$key")"; done
}

# installed KEY: prints its value; nothing if it has none, or before the first installation.
installed() {
  if [[ -r $CONFIGURATION ]]; then sed -n "s/^$1=//p" "$CONFIGURATION"; fi
}

is_node() { [[ $ROLE == leader || $ROLE == follower ]]; }

# for_each_service COMMAND...: runs it for the role of this host, and then as a proxy if one runs beside the node.
for_each_service() {
  "$@"
  if [[ -n $WITH_PROXY ]]; then ROLE=proxy NAME=$NAME-proxy "$@"; fi
}

# shellcheck shell=bash
# Turns the arguments of install.sh into the configuration of this host, for bootstrap.sh. The functions below
# `configure` read and set its local variables, and add what is wrong to its list `problems`.

readonly NODE_PORT=6787 PROXY_PORT=2379
readonly NODE_NAMES=(ada bob cy dee eve)

# configure ROLE ADDRESSES OPTIONS...: writes $CONFIGURATION, and sets the variables of the options that apply only to
# this run: CERTIFICATES, NEW_ARCHIVE_ENV, NEW_SETTINGS, REPLACES_DATA, RESTORE and RESTORE_OPTIONS.
# Reports all problems at once, and changes nothing if there is one.
configure() {
  local role=$1 addresses='' tls='' joins='' name=$1 nodes='' node_id='' endpoints='' problems=()
  local moved='' disables_tls='' client_nodes='' archive with_proxy
  archive=$(installed ARCHIVE)
  with_proxy=$(installed WITH_PROXY)
  shift
  read_options "$@"
  check_restore
  if [[ -z $addresses ]]; then
    problems+=("the private addresses are missing, for example: install.sh $role $(example_addresses)")
  elif [[ $role == client ]]; then
    read_proxies
    read_nodes "$client_nodes"
  else
    read_nodes "$addresses"
  fi
  if [[ -n $client_nodes && $role != client ]]; then problems+=('--nodes is only for a client'); fi
  if [[ $role == proxy ]]; then endpoints=$(own_addresses | head -n 1):$PROXY_PORT; fi
  if [[ -n $with_proxy && -n $node_id ]]; then endpoints=$(own_node_address):$PROXY_PORT; fi
  if [[ -n $joins && $role != follower ]]; then problems+=('--join is only for a follower'); fi
  if [[ -n $moved && ! -e $DATA_ROOT/data/identity.json ]]; then
    problems+=("--moved needs the data of a node in $DATA_ROOT/data")
  fi
  if ((${#problems[@]} == 0)); then compare_with_installed; fi
  if ((${#problems[@]} == 0)) && [[ $tls == on ]]; then check_certificates; fi
  if ((${#problems[@]} > 0)); then
    printf 'relevo: %s\n' "${problems[@]}" >&2
    fail 2 'nothing was changed; bash install.sh --help lists the options'
  fi
  # A single node is its own majority. It forms a cluster at once, and a corrected list adds no members to that.
  if [[ -n $node_id && -z $joins && $nodes != *,* && ! -e $DATA_ROOT/data/identity.json ]]; then
    say "WARNING: the list has one address, so $name forms a cluster alone. To add nodes and keep the data, use relevo member add. To start again without any data, run: sudo bash install.sh remove --delete-data; then install with the addresses of all nodes"
  fi
  write_configuration
}

example_addresses() {
  if [[ $role == client ]]; then echo 172.31.0.14; else echo 172.31.0.11,172.31.0.12,172.31.0.13; fi
}

read_options() {
  while (($# > 0)); do
    case $1 in
      --plaintext) tls+=off ;;
      --certificates)
        tls+=on
        CERTIFICATES=${2:-}
        if (($# > 1)); then shift; fi
        [[ -f $CERTIFICATES/client-ca.pem ]] ||
          problems+=("--certificates $CERTIFICATES: there is no client-ca.pem in it; give the directory that relevo certs made for this host")
        ;;
      --disable-tls) disables_tls=yes ;;
      --join) joins=yes ;;
      --with-proxy)
        with_proxy=yes
        [[ $role == leader || $role == follower ]] || problems+=('--with-proxy is only for a leader or a follower')
        ;;
      --moved) moved=yes ;;
      --replace-data) REPLACES_DATA=yes ;;
      --keep-revisions) RESTORE_OPTIONS+=("$1") ;;
      --archive | --archive-env | --restore | --at | --settings | --nodes)
        if [[ -z ${2:-} || $2 == -* ]]; then
          problems+=("$1 needs a value")
        else
          read_option_with_value "$1" "$2"
          shift
        fi
        ;;
      -*) problems+=("unknown option $1") ;;
      *)
        [[ -z $addresses ]] || problems+=("unexpected argument $1; separate addresses with commas, without spaces")
        addresses=${addresses:-$1}
        ;;
    esac
    shift
  done
  [[ $tls == on || $tls == off ]] ||
    problems+=('choose one: --certificates DIR for TLS, or --plaintext if you trust everyone who can reach the ports')
  if [[ -n $disables_tls && $tls == on ]]; then problems+=('--disable-tls needs --plaintext in place of --certificates'); fi
}

read_option_with_value() {
  case $1 in
    --archive) read_archive "$2" ;;
    --archive-env)
      NEW_ARCHIVE_ENV=$2
      if [[ ! -f $2 ]]; then
        problems+=("$1 $2: there is no such file")
      elif grep -qvE '^((export )?([A-Z][A-Z0-9_]*|(https?|no)_proxy)=|[[:space:]]*(#|$))' "$2"; then
        problems+=("$1 $2: each line must be NAME=value")
      fi
      ;;
    --restore)
      RESTORE=$2
      if [[ $2 != s3://* ]]; then RESTORE=$(readlink -e -- "$2") || problems+=("$1 $2: there is no such file or folder"); fi
      ;;
    --at) RESTORE_OPTIONS+=("$1" "$2") ;;
    --settings) read_settings "$2" ;;
    --nodes) client_nodes=$2 ;;
  esac
}

# A line may contain a secret, so a problem shows at most its name.
read_settings() {
  local lines owned
  NEW_SETTINGS=$1
  if [[ $role == client ]]; then
    problems+=('--settings is only for a node or a proxy')
  elif [[ ! -f $1 ]]; then
    problems+=("--settings $1: there is no such file")
  else
    lines=$(settings_in "$1")
    if grep -qvE '^([A-Z][A-Z0-9_]*=|$)' <<<"$lines"; then problems+=("--settings $1: each line must be NAME=value, in UTF-8"); fi
    if owned=$(cut -d= -f1 <<<"$lines" | grep -xE "(RELEVO_)?($OWN_SETTINGS|$PORT_SETTINGS)" | paste -sd,); then
      problems+=("--settings $1: remove $owned, which install.sh chooses itself")
    fi
  fi
}

read_archive() {
  archive=$1
  if [[ $1 == off ]]; then
    archive=''
  elif [[ ! $1 =~ ^(s3:/)?/[A-Za-z0-9_.][A-Za-z0-9_./=+-]*$ ]]; then
    problems+=("--archive $1: expected s3://BUCKET/PATH or an absolute path, of letters, digits and _./=+-")
  elif [[ $1 == s3://* && ! $1 =~ ^s3://[A-Za-z0-9_][A-Za-z0-9_.-]*(/[A-Za-z0-9_][A-Za-z0-9_.=-]*)*/?$ ]]; then
    problems+=("--archive $1: each part of an S3 location must begin with a letter or a digit, and have no +")
  elif [[ $1/ =~ ^/(home|root|tmp|var/tmp)/ ]]; then
    problems+=("--archive $1: the service cannot see /${BASH_REMATCH[1]}; choose a folder such as /mnt/archive")
  elif [[ $1/ == "$DATA_ROOT"/* ]]; then
    problems+=("--archive $1: it would be deleted with the data; choose a folder such as /mnt/archive")
  fi
}

check_restore() {
  if [[ -z $RESTORE ]]; then
    [[ -z ${RESTORE_OPTIONS[*]} ]] || problems+=('--at and --keep-revisions need --restore')
    [[ -z $REPLACES_DATA || $addresses == *,* ]] || problems+=('--replace-data: the list has no other node from which this one could get the data')
  elif [[ $role == proxy || $role == client || -n $joins ]]; then
    problems+=('--restore is only for the first node of a new cluster, and not for a proxy, a client or --join')
  elif [[ -e $DATA_ROOT/data/identity.json && -z $REPLACES_DATA ]]; then
    problems+=('this node has data. To keep it, leave out --restore. To replace it, stop all nodes, and add --replace-data')
  fi
  if [[ -n $RESTORE$REPLACES_DATA && $(systemctl show --value --property=ActiveState relevo-node.service) =~ ^(de)?activ ]]; then
    problems+=('this node is running. Before a restore, run this on all nodes: sudo systemctl stop relevo-node')
  fi
}

read_proxies() {
  local items item
  IFS=, read -ra items <<<"$addresses"
  for item in "${items[@]}"; do
    if is_address "$item"; then
      endpoints+=${endpoints:+,}$(with_port "$item" $PROXY_PORT)
    else
      problems+=("'$item' is not an address; expected for example $(example_addresses)")
    fi
  done
}

# read_nodes LIST: an item is ADDRESS[:PORT] or ID=ADDRESS[:PORT]. Without an id, its place in the list is its id.
read_nodes() {
  local items item id address place=0 own before=${#problems[@]}
  own=$(own_addresses)
  IFS=, read -ra items <<<"$1"
  for item in "${items[@]}"; do
    place=$((place + 1))
    id=$place address=$item
    if [[ $item =~ ^([1-9][0-9]{0,8})=(.*)$ ]]; then id=${BASH_REMATCH[1]} address=${BASH_REMATCH[2]}; fi
    if ! is_address "$address"; then
      problems+=("'$item' is not an address; expected for example $(example_addresses)")
      continue
    fi
    address=$(with_port "$address" $NODE_PORT)
    if [[ ,$nodes, == *"=$address,"* || ,$nodes == *",$id="* ]]; then problems+=("'$item' is in the list twice"); fi
    nodes+=${nodes:+,}$id=$address
    if [[ $role == leader || $role == follower ]] && grep -qxF "$(resolved "${address%:*}")" <<<"$own"; then node_id=$id; fi
  done
  if [[ $role == proxy || $role == client ]] || ((${#problems[@]} > before)); then return; fi
  if [[ -z $node_id ]]; then
    problems+=("the list does not contain this host, whose address is $(paste -sd, <<<"$own"). The list is $addresses; it must have the private addresses of your nodes")
    return
  fi
  name=${NODE_NAMES[node_id - 1]:-n$node_id}
}

is_address() {
  local octet='(25[0-5]|2[0-4][0-9]|1[0-9][0-9]|[1-9]?[0-9])' port='(:[1-9][0-9]{0,4})?'
  [[ $1 =~ ^($octet\.){3}$octet$port$ || $1 =~ ^[A-Za-z][A-Za-z0-9.-]*$port$ ]]
}

with_port() {
  if [[ $1 == *:* ]]; then echo "$1"; else echo "$1:$2"; fi
}

own_addresses() {
  ip -o -4 address show scope global | sed -n 's|.* inet \([0-9.]*\)[/ ].*|\1|p'
}

own_node_address() {
  tr , '\n' <<<"$nodes" | sed -n "s/^$node_id=\(.*\):.*/\1/p"
}

resolved() {
  if [[ $1 =~ ^[0-9.]+$ ]]; then echo "$1"; else getent ahostsv4 "$1" | sed -n '1s/ .*//p' || true; fi
}

# Check them before they replace working certificates, because a running service loads new files by itself.
check_certificates() {
  local file needed=(client.pem client.key) own check=-checkhost
  local remedy='give the directory that relevo certs made for this host'
  if [[ $role != client ]]; then needed+=(server.pem server.key); fi
  if [[ -n $node_id ]]; then needed+=(peer-ca.pem peer.pem peer.key); fi
  for file in "${needed[@]}"; do
    [[ -s $CERTIFICATES/$file ]] && continue
    problems+=("--certificates $CERTIFICATES: there is no $file in it, which a $role needs; $remedy")
    return
  done
  [[ -n $node_id ]] || return 0
  own=$(own_node_address)
  if [[ $own =~ ^[0-9.]+$ ]]; then check=-checkip; fi
  if [[ $(openssl x509 -noout -in "$CERTIFICATES/server.pem" "$check" "$own" 2>/dev/null) == *'NOT match'* ]]; then
    problems+=("--certificates $CERTIFICATES: they are not for $own, the address of this host; $remedy")
  fi
}

# The data of a node belongs to its id, and a host has one role. A host that loses TLS cannot talk to the others.
compare_with_installed() {
  local old_role old_id
  old_role=$(installed ROLE)
  old_id=$(marked_id)
  if [[ -n $old_role && ${old_role/leader/follower} != "${role/leader/follower}" ]]; then
    problems+=("this host is already a $old_role. To change that, first run: sudo bash install.sh remove. A node can also run a proxy, with --with-proxy")
  elif [[ -n $old_id && -n $node_id && $old_id != "$node_id" ]]; then
    problems+=("this host has the data of node $old_id, but this list makes it node $node_id. Correct the list: write $old_id=ADDRESS for this host")
  fi
  if [[ $(installed TLS) == on && $tls == off && -z $disables_tls ]]; then
    problems+=("this host uses TLS. To keep it, write --certificates $SETTINGS/tls in place of --plaintext. To switch it off, add --disable-tls, on all hosts")
  fi
}

write_configuration() {
  local state cluster_name moved_to
  moved_to=$(installed MOVED_TO)
  if [[ -n $moved ]]; then moved_to=$(tr , '\n' <<<"$nodes" | sed -n "s/^$node_id=//p"); fi
  state=$(installed STATE)
  # With --join, a node may have lost its data: it founds no cluster, and the others refuse it until "member replace".
  if [[ -n $joins && (${state:-new} == new || ! -e $DATA_ROOT/data/identity.json) ]]; then state=joining; fi
  # A host whose data is moved aside gets that of the others.
  if [[ -n $REPLACES_DATA && -z $RESTORE ]]; then state=joining; fi
  # The data belongs to the name with which the service runs, and the user may have changed that name.
  cluster_name=$(sed -n 's/^CLUSTER_NAME=//p' "$SETTINGS"/relevo-*/.env 2>/dev/null | tail -n 1) || true
  : "${cluster_name:=$(installed CLUSTER_NAME)}"
  mkdir -p "$(dirname "$CONFIGURATION")"
  printf '%s\n' "ROLE=$role" "NAME=$name" "NODES=$nodes" "NODE_ID=$node_id" "ENDPOINTS=$endpoints" "TLS=$tls" \
    "CLUSTER_NAME=${cluster_name:-relevo}" "MOVED_TO=$moved_to" "ARCHIVE=$archive" "STATE=${state:-new}" \
    "WITH_PROXY=$with_proxy" |
    grep -vx '[A-Z_]*=' | write_file "$CONFIGURATION" 0644
}

/** Turns security groups into packet filters: each instance accepts only what its group allows. */

/** An inbound rule: TCP, from one security group to another. */
export interface Rule {
  readonly from: string;
  readonly to: string;
  readonly port: number;
}

export interface Member {
  readonly address: string;
  /** The name of its security group. */
  readonly group: string;
}

/** The current ingress rules for an instance of `group`, as one transaction for `nft -f`. */
export function rulesOf(
  group: string,
  ingress: readonly Rule[],
  members: readonly Member[],
): string {
  const open = ingress
    .filter(({ to }) => to === group)
    .flatMap(({ from, port }) => {
      const addresses = members.filter((each) => each.group === from).map((each) => each.address);
      return addresses.length === 0
        ? []
        : [`    ip saddr { ${addresses.join(', ')} } tcp dport ${port} accept`];
    });
  return [
    'table inet group',
    'delete table inet group',
    'table inet group {',
    '  chain in {',
    '    type filter hook input priority 0; policy drop;',
    '    ct state established,related accept',
    '    iif lo accept',
    ...open,
    '  }',
    '}',
    '',
  ].join('\n');
}

/**
 * Draws the diagrams in template/, with one column for each zone. They are made from the templates, so they cannot show
 * anything that is not deployed. All lengths are in pixels.
 */
import { extractHosts, extractIngress, extractVolumes } from './facts.js';
import type { HostFact, IngressFact, VolumeFact } from './facts.js';
import { ofType } from './resources.js';
import type { Templates } from './resources.js';

const WIDTH = 860;
const COLUMN = 240;
const LEFT = 40;
const BOX = { width: 200, height: 46 };
const ROWS = { client: 70, proxy: 160, node: 250, volume: 330 } as const;
const LEGEND_TOP = 420;
const LINE = 20;

const escapeXml = (text: string): string =>
  text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');

const text = (x: number, y: number, content: string, kind = ''): string =>
  `<text x="${x}" y="${y}"${kind === '' ? '' : ` class="${kind}"`}>${escapeXml(content)}</text>`;

/** Returns an SVG that works on a light and on a dark background. */
export function drawDeployment(name: string, templates: Templates): string {
  const hosts = extractHosts(templates);
  const rules = extractIngress(templates);
  const balancers = ofType(templates.hosts, 'AWS::ElasticLoadBalancingV2::LoadBalancer').length;
  const nat = ofType(templates.hosts, 'AWS::EC2::NatGateway').length;
  const height = LEGEND_TOP + (rules.length + 3) * LINE;
  let title = `${name}: ${hosts.length} hosts`;
  if (balancers > 0) title += ', a network load balancer';
  if (nat > 0) title += `, ${nat} NAT gateway`;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${WIDTH} ${height}" font-family="sans-serif" font-size="13">`,
    '<style>.box{fill:#eef3f8;stroke:#44607c}.zone{fill:none;stroke:#9ab;stroke-dasharray:4}.small{font-size:11px;fill:#556}rect+text{fill:#123}</style>',
    `<rect width="${WIDTH}" height="${height}" fill="#fff"/>`,
    text(LEFT, 26, title),
    ...[0, 1, 2].map(drawZone),
    ...hosts.flatMap((host) => drawHost(host, hosts)),
    ...extractVolumes(templates).flatMap(drawVolume),
    ...drawLegend(rules),
    '</svg>',
    '',
  ].join('\n');
}

const zoneLeft = (zone: number): number => LEFT + zone * (COLUMN + 20);

function drawZone(number: number): string {
  const x = zoneLeft(number) - 10;
  return [
    `<rect class="zone" x="${x}" y="40" width="${COLUMN}" height="${LEGEND_TOP - 70}"/>`,
    text(x + 8, 57, `zone ${number + 1}`, 'small'),
  ].join('\n');
}

function chooseRow({ name }: HostFact): keyof typeof ROWS {
  if (name === 'client') return 'client';
  return name.startsWith('proxy-') ? 'proxy' : 'node';
}

/** With five nodes in three zones, the two nodes of one zone are drawn side by side. */
function drawHost(host: HostFact, all: readonly HostFact[]): string[] {
  const cell = all.filter(
    (other) => other.zone === host.zone && chooseRow(other) === chooseRow(host),
  );
  const width = BOX.width / cell.length;
  const x = zoneLeft(host.zone) + cell.indexOf(host) * width;
  const y = ROWS[chooseRow(host)];
  return [
    `<rect class="box" rx="4" x="${x}" y="${y}" width="${width - 4}" height="${BOX.height}"/>`,
    text(x + 10, y + 19, host.name),
    text(x + 10, y + 36, `${host.instanceType}, group of 1`, 'small'),
  ];
}

function drawVolume({ node, zone, sizeGiB }: VolumeFact): string[] {
  const x = zoneLeft(zone);
  return [
    `<ellipse class="box" cx="${x + BOX.width / 2}" cy="${ROWS.volume + 20}" rx="${BOX.width / 2 - 4}" ry="20"/>`,
    text(x + 34, ROWS.volume + 25, `volume of ${node}, ${sizeGiB} GiB`, 'small'),
  ];
}

/** All ingress rules of the security groups. */
function drawLegend(rules: readonly IngressFact[]): string[] {
  const shortName = (group: string): string =>
    /(Nodes|Proxies|Clients|Balancer)/.exec(group)?.[1]?.toLowerCase() ?? group;
  return [
    text(LEFT, LEGEND_TOP, 'Allowed connections (all others are blocked):'),
    ...rules.map(({ from, to, port, description }, at) =>
      text(
        LEFT + 12,
        LEGEND_TOP + (at + 1) * LINE,
        `${shortName(from)} → ${shortName(to)}, TCP ${port}: ${description}`,
        'small',
      ),
    ),
    text(
      LEFT,
      LEGEND_TOP + (rules.length + 2) * LINE,
      'Volumes, bucket and parameters remain if the hosts are deleted.',
      'small',
    ),
  ];
}

/**
 * Draws a run of a scenario as an SVG picture for the HTML report. Each node has a horizontal lane, in which bars show
 * its role and term over time. Symbols mark the faults and the requests.
 */
import type { Moment, MomentKind, ScenarioRunRecord, Span } from '../runner/record.js';
import type { Labels } from './labels.js';
import { escapeHtml, formatDuration } from './report.js';

// Sizes are in pixels.
const WIDTH = 960;
const MARGIN_LEFT = 90;
const MARGIN_RIGHT = 16;
const MARGIN_TOP = 34;
const LANE_HEIGHT = 34;
const BAR_HEIGHT = 20;
const BAR_HEIGHTS: Readonly<Record<string, number>> = { leader: BAR_HEIGHT, follower: 6 };
const CANDIDATE_HEIGHT = 12;
const LABELLED_WIDTH_MIN = 60;
const TICKS = 8;
/** style.ts has the classes `t0` to `t5`. */
const TERM_COLOURS = 6;

const MARKS: Readonly<Record<MomentKind, string>> = {
  kill: '✕',
  start: '▲',
  pause: '❙❙',
  fault: '↯',
  write: '●',
  read: '○',
};

/** Converts a time to an x coordinate. */
type Scale = (atMs: number) => number;

export function drawTimeline(run: ScenarioRunRecord, labels: Labels): string {
  const { names, spans, moments, steps, tookMs } = run;
  const scale: Scale = (atMs) =>
    MARGIN_LEFT + (atMs / Math.max(1, tookMs)) * (WIDTH - MARGIN_LEFT - MARGIN_RIGHT);
  const lanes = [labels.clients, ...names];
  const bottom = MARGIN_TOP + lanes.length * LANE_HEIGHT;
  const laneTop = (name: string): number =>
    MARGIN_TOP + Math.max(0, names.indexOf(name) + 1) * LANE_HEIGHT;
  const parts = [
    ...steps.map(({ beganMs }, i) => drawStep(i + 1, scale(beganMs), bottom)),
    ...lanes.map((name, i) => drawLabel(name, MARGIN_TOP + i * LANE_HEIGHT)),
    ...spans.map((span) => drawSpan(span, laneTop(span.name), scale, labels)),
    ...moments.map((moment) => drawMoment(moment, laneTop(chooseLane(moment)), scale)),
    ...drawTicks(tookMs, scale, bottom),
  ];
  const title = `${labels.timeline}: ${run.scenario}`;
  return [
    `<svg class="timeline" viewBox="0 0 ${WIDTH} ${bottom + 30}" role="img" aria-label="${escapeHtml(title)}">`,
    `<title>${escapeHtml(title)}. ${escapeHtml(labels.legend)}</title>`,
    ...parts,
    '</svg>',
  ].join('\n');
}

/** Calls are in the lane of the clients, whatever endpoint they used. */
function chooseLane({ kind, name }: Moment): string {
  return kind === 'write' || kind === 'read' ? '' : name;
}

function drawLabel(name: string, y: number): string {
  return `<text class="name" x="8" y="${y + BAR_HEIGHT - 4}">${escapeHtml(name)}</text>`;
}

function drawStep(number: number, x: number, bottom: number): string {
  return (
    `<line class="step" x1="${round(x)}" x2="${round(x)}" y1="${MARGIN_TOP - 10}" y2="${bottom}"/>` +
    `<text class="number" x="${round(x + 3)}" y="${MARGIN_TOP - 14}">${number}</text>`
  );
}

function drawSpan(span: Span, y: number, scale: Scale, { term, down }: Labels): string {
  const x = scale(span.fromMs);
  const width = Math.max(1, scale(span.toMs) - x);
  const description =
    span.state === 'up' ? `${span.role}, ${term} ${span.term}` : describeState(span, down);
  const times = `${formatDuration(span.fromMs)} – ${formatDuration(span.toMs)}`;
  const title = `<title>${escapeHtml(`${span.name}: ${description}, ${times}`)}</title>`;
  if (span.state !== 'up') {
    const middle = round(y + BAR_HEIGHT / 2);
    return `<line class="${span.state}" x1="${round(x)}" x2="${round(x + width)}" y1="${middle}" y2="${middle}">${title}</line>`;
  }
  const height = BAR_HEIGHTS[span.role] ?? CANDIDATE_HEIGHT;
  const top = round(y + (BAR_HEIGHT - height) / 2);
  const rect = `<rect class="t${span.term % TERM_COLOURS}" x="${round(x)}" y="${top}" width="${round(width)}" height="${height}" rx="3">${title}</rect>`;
  if (span.role !== 'leader' || width < LABELLED_WIDTH_MIN) return rect;
  return `${rect}<text class="on" x="${round(x + 6)}" y="${y + BAR_HEIGHT - 6}">★ ${escapeHtml(term)} ${span.term}</text>`;
}

function describeState({ state }: Span, down: string): string {
  return state === 'down' ? down : state;
}

function drawMoment({ kind, atMs, text, ok }: Moment, y: number, scale: Scale): string {
  const title = `<title>${escapeHtml(`${formatDuration(atMs)}: ${text}`)}</title>`;
  const x = round(scale(atMs));
  return `<text class="mark ${ok ? kind : 'wrong'}" x="${x}" y="${y + BAR_HEIGHT - 4}">${MARKS[kind]}${title}</text>`;
}

function drawTicks(tookMs: number, scale: Scale, bottom: number): readonly string[] {
  return Array.from({ length: TICKS + 1 }, (_, i) => {
    const atMs = (tookMs * i) / TICKS;
    return `<text class="tick" x="${round(scale(atMs))}" y="${bottom + 18}">${formatDuration(atMs)}</text>`;
  });
}

function round(value: number): string {
  return value.toFixed(1);
}
